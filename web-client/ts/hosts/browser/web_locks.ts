/**
 * Uses Web Locks to decide which of the tabs sharing a store runs its agent, and to detect when a tab dies. A lock is
 * released however its tab ends, so waiting for a tab's lock reveals when that tab has gone.
 */
import { ConclaveError } from "../../rules/errors.js";
import { isError } from "../../rules/util/type_guards.js";
import { whenSettled } from "../../rules/util/when_settled.js";
import { startTimer } from "../../time/timer.js";
import { onSuspend } from "./page_lifecycle.js";
import { storeLockedError } from "../locked_error.js";

interface AcquireOptions extends Pick<LockOptions, "mode" | "steal"> {
  /** Called if another tab steals the lock. */
  readonly onStolen?: () => void;
}

/**
 * Acquires a lock and returns its release function. The lock is also released when the page is suspended. Rejects with
 * the signal's reason if it aborts first.
 */
export function acquireLock(
  name: string,
  signal: AbortSignal,
  { onStolen, ...options }: AcquireOptions = {},
): Promise<() => void> {
  return new Promise((resolve, reject) => {
    let isGranted = false;
    const keep = (unlock: () => void): void => {
      isGranted = true;
      const release = (): void => {
        stopWatching();
        unlock();
      };
      const stopWatching = onSuspend(release);
      resolve(release);
    };
    navigator.locks
      // A request that steals never waits, and may not have a signal.
      .request(name, options.steal ? options : { ...options, signal }, () => new Promise<void>(keep))
      .catch((cause: unknown) => {
        if (signal.aborted && !isGranted) return reject(signal.reason);
        // A lock can also be stolen between being granted and its callback running.
        if (isError(cause) && cause.name === "AbortError") onStolen?.();
        reject(locksUnavailableError(cause));
      });
  });
}

/** Calls `callback` when the current holder releases the lock or dies, unless the signal aborts first. */
export function onReleased(name: string, signal: AbortSignal, callback: () => void): void {
  const onGranted = (release: () => void): void => {
    release();
    callback();
  };
  // Expected: the lock request rejects when the signal aborts, and the callback must then not run.
  acquireLock(name, signal).then(onGranted, () => undefined);
}

/**
 * Runs `action` while holding the store's lock. Implements `StorageHost.withLock`. Unlike with `acquireLock`, a
 * suspended page keeps the lock, because the action will continue deleting or replacing the store when the page
 * resumes.
 */
export async function withStoreLock<T>(store: string, action: () => Promise<T>, waitMs = 0): Promise<T> {
  let hasResponse = false;
  const deadline = new AbortController();
  const cancel = startTimer(() => deadline.abort(storeLockedError()), waitMs);
  try {
    return await navigator.locks.request(
      storeLockName(store),
      waitMs > 0 ? { signal: deadline.signal } : { ifAvailable: true },
      (lock) => {
        hasResponse = true;
        cancel();
        if (lock === null) throw storeLockedError();
        return action();
      },
    );
  } catch (cause) {
    // A sandboxed frame has the Web Locks API, but the browser rejects every request.
    throw hasResponse || cause instanceof ConclaveError ? cause : locksUnavailableError(cause);
  }
}

/** How long a deletion waits for the other tabs to release the store. */
export const OTHER_TABS_MS = 10_000;

/** Returns the name of the lock that a deletion holds. A default store's name ends in its agent's name. */
const deletionLockName = (store: string): string => `conclave-deletion/${store.split(" ").at(-1)}`;

/** Implements `StorageHost.withLockForDeletion`. */
export async function withLockForDeletion(store: string, remove: () => Promise<void>, request: object): Promise<void> {
  const release = await acquireLock(deletionLockName(store), new AbortController().signal);
  try {
    const channel = new BroadcastChannel(storeLockName(store));
    channel.postMessage(request);
    channel.close();
    await withStoreLock(store, remove, OTHER_TABS_MS);
  } finally {
    release();
  }
}

/**
 * Resolves once no default store of `agent` is being deleted. A store's name depends on which databases exist, so a tab
 * that chose one during a deletion could register a second device beside that of the deleting tab.
 */
export const waitForDeletion = (agent: string): Promise<unknown> =>
  // If Web Locks are unavailable, opening the store reports it.
  whenSettled(navigator.locks.request(deletionLockName(agent), { mode: "shared" }, () => undefined));

/** Returns the name shared by a store's lock and its broadcast channel. */
export const storeLockName = (store: string): string => `conclave/${store}`;

/** Returns the name of the lock that a page's worker holds while it is running. */
export const workerLockName = (page: string): string => `${page}/worker`;

function locksUnavailableError(cause: unknown): ConclaveError {
  return new ConclaveError(
    "store-unavailable",
    "Web Locks are not available (they require a secure context and a frame with storage access)",
    { cause },
  );
}
