// Counts the client's calls to browser APIs. It wraps the browser's own functions, so the build being measured needs no
// instrumentation.

/** The kinds of calls that are counted, each with its unit in the results table. */
export const KINDS = {
  message: "messages",
  readonly: "reading transactions",
  readwrite: "writing transactions",
  request: "HTTP requests",
  broadcast: "broadcast messages",
  lock: "lock requests",
  content: "copies of the content out of WebAssembly",
};

/** @typedef {{ scope: "page" | "worker", kind: string, detail: string }} Call */

/** @param {Call[]} calls @param {string} kind */
export const countOfKind = (calls, kind) => calls.filter((call) => call.kind === kind).length;

/**
 * Instruments the browser APIs of a page or worker, and must run before any other script. Defines the global
 * `takeCalls`, which returns and clears the recorded calls.
 */
export function countCalls() {
  /** @type {Call[]} */
  const calls = [];
  const scope = "document" in globalThis ? "page" : "worker";
  self.takeCalls = () => calls.splice(0);

  /**
   * Records each call to a method for which `describe` returns a description.
   * @param {object} owner @param {string} method @param {(...args: any[]) => Omit<Call, "scope"> | undefined} describe
   */
  function wrap(owner, method, describe) {
    const original = Reflect.get(owner, method);
    /** @this {unknown} @param {...unknown} args */
    function recorded(...args) {
      const description = describe(...args);
      if (description) calls.push({ scope, ...description });
      return original.apply(this, args);
    }
    Reflect.set(owner, method, recorded);
  }

  /**
   * Extracts the strings that identify a message's type. They are used only to label the counts.
   * @param {unknown} value @returns {string[]}
   */
  function wordsOf(value, depth = 3) {
    if (depth === 0 || typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return [];
    return Object.entries(value).flatMap(([key, field]) =>
      typeof field === "string" && /^(kind|type|operation|stage)$/.test(key) ? field : wordsOf(field, depth - 1),
    );
  }

  const labelOf = (/** @type {unknown} */ message) => [...new Set(wordsOf(message))].join(" ");

  // Skip empty messages, which React and the worker post to themselves whenever they yield. A slow machine makes them
  // yield more often.
  for (const sender of [MessagePort.prototype, Worker.prototype, globalThis])
    wrap(sender, "postMessage", (message) => (message ? { kind: "message", detail: labelOf(message) } : undefined));
  wrap(BroadcastChannel.prototype, "postMessage", (message) => ({ kind: "broadcast", detail: labelOf(message) }));
  wrap(LockManager.prototype, "request", (name) => ({ kind: "lock", detail: name }));
  wrap(IDBDatabase.prototype, "transaction", (tables, kind = "readonly") => ({
    kind,
    detail: typeof tables === "string" ? tables : Array.from(tables).join(" "),
  }));
  wrap(globalThis, "fetch", (request) => ({
    kind: "request",
    detail: String(request.url ?? request).replace(/.*\//, ""),
  }));

  // Every string leaves WebAssembly through `TextDecoder`, so count those that contain the text of a `postText`. Rows
  // for the store and envelopes for the network leave as bytes, and are not counted.
  const { decode } = TextDecoder.prototype;
  TextDecoder.prototype.decode = function (...args) {
    const text = decode.apply(this, args);
    if (/Post \d+ x{20}/.test(text)) calls.push({ scope, kind: "content", detail: text.slice(0, 30) });
    return text;
  };
}

/**
 * Formats one line for each distinct call, with its average count per post.
 * @param {Call[]} calls @param {number} posts
 */
export function formatCallCounts(calls, posts) {
  const sorts = Map.groupBy(calls, ({ kind, scope, detail }) => `${kind}, ${scope}: ${detail}`.slice(0, 140));
  return [...sorts]
    .sort(([one], [other]) => one.localeCompare(other))
    .map(([sort, { length }]) => `${(length / posts).toFixed(1).padStart(6)}  ${sort}`)
    .join("\n");
}
