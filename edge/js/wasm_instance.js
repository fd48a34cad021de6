// @ts-check
// Replaces the WebAssembly instance after a panic, and prevents the old instance from being used again.
//
// The Worker and all Durable Objects of an isolate share one instance. An exception that escapes WebAssembly (a Rust
// panic, a trap, a stack overflow, an uncaught JavaScript error) skips all cleanup: cells stay borrowed, futures are
// never polled again, and memory cannot be trusted. The instance is then "lost":
//
// 1. Every further call into it throws.
// 2. A new instance replaces it before the event loop turn ends. The generated glue numbers its instances, so a stale
//    object or callback throws instead of touching the new instance.
// 3. Each request and object with state in it is notified in its own context (`InstanceWatch`), and fails or restarts.
//
// At the CPU limit, Cloudflare terminates an invocation without an exception, so no `catch` or `finally` block runs.
// Calls into the instance are therefore counted on entry and exit. If a call is still open when an event or a Rust task
// starts, the instance is also considered lost. Until then, a callback may still store a result and wake its task, but
// no task runs.
//
// xtask/src/build/glue.rs makes the glue pass each new instance's exports through `guardExports`.
//
// Decision 0001 explains why we do not use the `worker` crate's own recovery.

let generation = 0;
let lost = false;
let lostThisTurn = false;
/** The number of calls into the WebAssembly instance that have neither returned nor thrown. */
let openCalls = 0;
let replaceInstance = () => {};

const watches = new Set();
const watchFinalizer = new FinalizationRegistry((reference) => watches.delete(reference));

/**
 * Schedules `task` as a microtask. The glue imports this in place of the global function, so Rust uses it for every
 * poll of a future. The runtime's own version builds a native wrapper for each task, which accounted for a fifth of the
 * time to deliver an envelope. A promise uses the same queue.
 */
export function queueMicrotask(/** @type {() => void} */ task) {
  Promise.resolve().then(() => (openCalls > 0 ? markLostAfterTermination() : task()));
}

/**
 * Cancels a timer. The glue imports this in place of the global function, which throws outside a request. Rust
 * destructors run there when the garbage collector frees what an ended request or an evicted object has left behind,
 * and an exception would lose the instance.
 */
export function clearTimeout(/** @type {number} */ handle) {
  try {
    globalThis.clearTimeout(handle);
  } catch {
    // Expected: the timer ended with its request or object.
  }
}

/** Sets the function that replaces a lost WebAssembly instance. Called once, before the first instance exists. */
export function setInstanceReplacer(/** @type {() => void} */ replace) {
  replaceInstance = replace;
}

/** Returns the generation number of the current WebAssembly instance, starting at 0. Call `ensureInstance` first. */
export function instanceGeneration() {
  return generation;
}

/**
 * Returns whether the WebAssembly instance was lost (became unusable after an exception) in the current event loop
 * turn.
 */
export function wasInstanceLostThisTurn() {
  return lostThisTurn;
}

/**
 * Replaces the WebAssembly instance if it has been lost. Call this before entering WebAssembly, and never from inside
 * it.
 */
export function ensureInstance() {
  if (openCalls > 0) markLostAfterTermination();
  if (lost) replaceLostInstance();
}

/**
 * Watches for the loss of the current WebAssembly instance, such as after a panic. Once the instance has been lost and
 * replaced, `lost` resolves with the error, in the context of the request or Durable Object that created the watch.
 * Keep a reference to the watch, or it will be garbage collected.
 */
export class InstanceWatch {
  #reference = new WeakRef(this);
  #resolve;
  /**
   * Whether the instance was lost while being watched. This is set synchronously, whereas `lost` resolves in a later
   * microtask.
   */
  isLost = false;

  constructor() {
    const { promise, resolve } = Promise.withResolvers();
    this.lost = promise;
    this.#resolve = resolve;
    watches.add(this.#reference);
    watchFinalizer.register(this, this.#reference, this);
  }

  /** Stops watching the instance, leaving `lost` unresolved. */
  end() {
    watches.delete(this.#reference);
    watchFinalizer.unregister(this);
  }

  notifyLost(/** @type {unknown} */ error) {
    this.#resolve(error);
  }
}

/**
 * Runs `enter`, which calls an async WebAssembly export, and settles with its result. Rejects if the instance is lost
 * first, because the export's promise would then never settle. Never throws synchronously, even if the export traps
 * before it returns.
 * @template T
 * @param {() => Promise<T>} enter
 * @returns {Promise<T>}
 */
export async function callInstance(enter) {
  ensureInstance();
  const watch = new InstanceWatch();
  try {
    return await Promise.race([enter(), watch.lost.then((error) => Promise.reject(error))]);
  } finally {
    watch.end();
  }
}

function replaceLostInstance() {
  lost = false;
  try {
    replaceInstance();
    generation += 1;
  } catch (error) {
    lost = true;
    throw error;
  }
}

/**
 * Marks the WebAssembly instance as unusable because the runtime terminated an earlier invocation inside it. The
 * current event loop turn is not the one that was interrupted, so the Durable Object that is running now may keep its
 * writes.
 */
function markLostAfterTermination() {
  openCalls = 0;
  markLost("the runtime terminated an invocation that was running in it", false);
}

/** @param {unknown} error @param {boolean} isInThisTurn */
function markLost(error, isInThisTurn) {
  lost = true;
  console.error("the WebAssembly instance is lost:", error instanceof Error ? error.stack : error);
  const watching = [...watches].map((reference) => reference.deref()).filter(Boolean);
  watches.clear();
  for (const watch of watching) watch.isLost = true;
  // By the time a microtask runs, the lost instance is off the stack, but the turn's writes are not yet committed.
  queueMicrotask(() => {
    lostThisTurn = isInThisTurn;
    try {
      ensureInstance();
    } finally {
      for (const watch of watching) watch.notifyLost(error);
      // Microtasks run in order, so those that `notifyLost` queued in this context run before this one.
      queueMicrotask(() => {
        lostThisTurn = false;
      });
    }
  });
}

function guardWasmCall(/** @type {Function} */ enter) {
  return (/** @type {unknown[]} */ ...args) => {
    if (lost) throw new Error("the WebAssembly instance is lost");
    openCalls += 1;
    try {
      return enter(...args);
    } catch (error) {
      if (!lost) markLost(error, true);
      throw error;
    } finally {
      openCalls -= 1;
    }
  };
}

/** Wraps each exported function so that an exception marks the instance as lost. */
export function guardExports(/** @type {WebAssembly.Exports} */ exports) {
  const guarded = { ...exports };
  for (const [name, value] of Object.entries(exports)) {
    if (typeof value === "function") guarded[name] = guardWasmCall(value);
  }
  return guarded;
}
