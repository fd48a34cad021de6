/**
 * Reports when the browser suspends the page (`pagehide`, `freeze`) and when it resumes it (`pageshow`, `resume`).
 *
 * A suspended page keeps its locks, workers and transactions, but runs no task: no timer, no message and no event of IndexedDB. Its
 * dedicated workers stop too. So the code that acquires such a resource must release it inside the event, without waiting for
 * anything. See `hold` in `lock.ts`, `runInWorker` in `worker_host.ts` and `abandon` in `../host/indexed_db.ts`.
 */
/** Calls `callback` inside each event that suspends the page. Returns a function that stops this. */
export declare const onSuspend: (callback: () => void) => () => void;
/** Calls `callback` when the page is shown or resumed. Returns a function that stops this. */
export declare const onResume: (callback: () => void) => () => void;
