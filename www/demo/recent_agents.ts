/** Stores the names of the agents this browser has opened. Keys and history are in each agent's own store. */

const KEY = "conclave-agents";

/** Returns the names of the agents opened in this browser, most recent first. */
export function recentAgents(): readonly string[] {
  try {
    const stored: unknown = JSON.parse(localStorage.getItem(KEY) ?? "[]");
    return Array.isArray(stored) ? stored.filter((name) => typeof name === "string") : [];
  } catch {
    // Expected: the browser blocks storage. The list is only a convenience.
    return [];
  }
}

export function rememberAgent(name: string): void {
  store([name, ...recentAgents().filter((other) => other !== name)]);
}

export function forgetAgent(name: string): void {
  store(recentAgents().filter((other) => other !== name));
}

function store(names: readonly string[]): void {
  try {
    localStorage.setItem(KEY, JSON.stringify(names.slice(0, 12)));
  } catch {
    // Expected: storage is blocked or full. The list is only a convenience.
  }
}

/** Reads the name of this window's agent from the URL, which lets each window run a different agent. */
export function agentFromUrl(): string | undefined {
  return new URL(location.href).searchParams.get("agent") ?? undefined;
}

export function setAgentInUrl(name: string | undefined): void {
  const url = new URL(location.href);
  if (name === undefined) url.searchParams.delete("agent");
  else url.searchParams.set("agent", name);
  if (name === undefined) url.hash = "";
  history.replaceState(null, "", url);
}

/** Reads the selected conversation from the URL, where it survives a reload. */
export function conversationFromUrl(): string | undefined {
  let hash: string;
  try {
    hash = decodeURIComponent(location.hash.slice(1));
  } catch {
    // Expected: a URIError, from a truncated or mistyped link.
    return undefined;
  }
  return /^(agent|group):[a-z0-9,-]+$/.test(hash) ? hash : undefined;
}

export function setConversationInUrl(address: string): void {
  const url = new URL(location.href);
  url.hash = address;
  history.replaceState(null, "", url);
}
