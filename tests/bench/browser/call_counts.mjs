// Counts the client's calls to browser APIs. It wraps the browser's own functions, so the build being measured needs no
// instrumentation.

/** The kinds of calls that are counted, each with its unit in the results table. */
export const KINDS = {
  message: "messages",
  readonly: "reading transactions",
  readwrite: "writing transactions",
  request: "HTTP requests",
};

/**
 * Instruments the browser APIs of a page or worker, and must run before any other script. Defines the global
 * `takeCalls`, which returns and clears the recorded calls.
 */
export function countCalls() {
  const calls = [];
  const scope = "document" in globalThis ? "page" : "worker";
  globalThis.takeCalls = () => calls.splice(0);

  function wrap(owner, method, describe) {
    const original = owner[method];
    owner[method] = function (...args) {
      calls.push({ scope, ...describe(...args) });
      return original.apply(this, args);
    };
  }

  /** Extracts the strings that identify a message's type. They are used only to label the counts. */
  function wordsOf(value, depth = 3) {
    if (depth === 0 || typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return [];
    return Object.entries(value).flatMap(([key, field]) =>
      typeof field === "string" && /^(kind|type|operation|stage)$/.test(key) ? field : wordsOf(field, depth - 1),
    );
  }

  for (const sender of [BroadcastChannel.prototype, MessagePort.prototype, Worker.prototype, globalThis])
    wrap(sender, "postMessage", (message) => ({
      kind: "message",
      detail: [sender.constructor.name, ...new Set(wordsOf(message))].join(" "),
    }));
  wrap(IDBDatabase.prototype, "transaction", (tables, kind = "readonly") => ({
    kind,
    detail: typeof tables === "string" ? tables : Array.from(tables).join(" "),
  }));
  wrap(globalThis, "fetch", (request) => ({
    kind: "request",
    detail: String(request.url ?? request)
      .split("/")
      .at(-1),
  }));
}

/** Formats one line for each distinct call, with its average count per post. */
export function formatCallCounts(calls, posts) {
  const sorts = Map.groupBy(calls, ({ kind, scope, detail }) => `${kind}, ${scope}: ${detail}`.slice(0, 140));
  return [...sorts]
    .sort(([one], [other]) => one.localeCompare(other))
    .map(([sort, { length }]) => `${(length / posts).toFixed(1).padStart(6)}  ${sort}`)
    .join("\n");
}
