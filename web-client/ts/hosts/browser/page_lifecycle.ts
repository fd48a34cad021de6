/**
 * A suspended page that keeps a store's lock would block every other tab. So this reports when the browser suspends the page
 * (`pagehide`, `freeze`) and when it resumes it (`pageshow`, `resume`).
 *
 * A suspended page keeps its locks, workers and transactions, but runs no task: no timer, no message and no event of IndexedDB. Its
 * dedicated workers stop too. So the code that acquires such a resource must release it inside the event, without waiting for
 * anything. See `acquireLock` in `web_locks.ts`, `runInWorker` in `tabs/worker_host.ts` and `abandon` in `indexed_db.ts`.
 */

const suspending = new Set<() => void>();
const resuming = new Set<() => void>();

const CALLBACKS = { pagehide: suspending, freeze: suspending, pageshow: resuming, resume: resuming };

/** Calls `callback` inside each event that suspends the page. Returns a function that stops this. */
export const onSuspend = (callback: () => void): (() => void) => watch(suspending, callback);

/** Calls `callback` when the page is shown or resumed. Returns a function that stops this. */
export const onResume = (callback: () => void): (() => void) => watch(resuming, callback);

function watch(callbacks: Set<() => void>, callback: () => void): () => void {
  // Adding the same listener again does nothing. It captures, because the document's events do not bubble.
  for (const type of Object.keys(CALLBACKS)) globalThis.addEventListener?.(type, notify, true);
  callbacks.add(callback);
  return () => void callbacks.delete(callback);
}

/**
 * One listener serves all endpoints, because a lock is released only after the listener has returned. By then, no endpoint of this
 * page waits for that lock any more.
 */
function notify({ type }: Event): void {
  for (const callback of [...CALLBACKS[type as keyof typeof CALLBACKS]]) callback();
}
