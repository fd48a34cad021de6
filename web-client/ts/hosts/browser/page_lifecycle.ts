/**
 * Reports when the browser suspends the page (`pagehide`, `freeze`) and when it resumes the page (`pageshow`,
 * `resume`), because a suspended page that kept a store's lock would block every other tab.
 *
 * A suspended page keeps its locks, workers and transactions, but runs no tasks: no timers, messages or IndexedDB
 * events. Its dedicated workers stop too. Code that acquires such a resource must therefore release it synchronously,
 * inside the event handler. See `acquireLock` in `web_locks.ts`, `runInWorker` in `tabs/worker_host.ts` and
 * `abortConnections` in `indexed_db.ts`. `owner_lock.ts` deals with a page that is suspended without an event.
 */

const suspending = new Set<() => void>();
const resuming = new Set<() => void>();
const changingVisibility = new Set<() => void>();

const CALLBACKS = {
  pagehide: suspending,
  freeze: suspending,
  pageshow: resuming,
  resume: resuming,
  visibilitychange: changingVisibility,
};

/** Calls `callback` synchronously during each event that suspends the page. Returns a function that unregisters it. */
export const onSuspend = (callback: () => void): (() => void) => addLifecycleCallback(suspending, callback);

/** Calls `callback` when the page is shown or resumed. Returns a function that unregisters it. */
export const onResume = (callback: () => void): (() => void) => addLifecycleCallback(resuming, callback);

/** Calls `callback` when the user returns to the page. Returns a function that unregisters it. */
export const onVisible = (callback: () => void): (() => void) =>
  addLifecycleCallback(changingVisibility, () => document.hidden || callback());

function addLifecycleCallback(callbacks: Set<() => void>, callback: () => void): () => void {
  // Adding the same listener again is a no-op. It listens in the capture phase, because the document's events do not
  // bubble.
  for (const type of Object.keys(CALLBACKS)) globalThis.addEventListener?.(type, runLifecycleCallbacks, true);
  callbacks.add(callback);
  return () => void callbacks.delete(callback);
}

/**
 * Runs the callbacks registered for a page lifecycle event. All endpoints share this one listener, because a lock
 * release takes effect only after the listener returns. By then, every endpoint in the page has cancelled its own
 * request for the lock, so none of them can acquire it while the page is being suspended.
 */
function runLifecycleCallbacks({ type }: Event): void {
  for (const callback of [...CALLBACKS[type as keyof typeof CALLBACKS]]) callback();
}
