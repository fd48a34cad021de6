// Counts what the client asks of the browser. It wraps the browser's functions, so it needs no help from the build that
// it counts.

/** The kinds of calls, each with its unit in the table. */
export const KINDS = {
  message: "messages",
  readonly: "reading transactions",
  readwrite: "writing transactions",
  request: "HTTP requests",
};

/**
 * Runs in a page or a worker, before any other script. Defines `takeCalls`, which returns the calls since it was last
 * used.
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

  /** The words that tell one kind of message from another. They only label a count. */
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

/** One line for each sort of call, with its number for a post. */
export function formatCallCounts(calls, posts) {
  const sorts = Map.groupBy(calls, ({ kind, scope, detail }) => `${kind}, ${scope}: ${detail}`.slice(0, 140));
  return [...sorts]
    .sort(([one], [other]) => one.localeCompare(other))
    .map(([sort, { length }]) => `${(length / posts).toFixed(1).padStart(6)}  ${sort}`)
    .join("\n");
}
