/** Web Lock helpers. A lock is released however its tab ends, so waiting for one detects that a tab has gone. */
import { StoreError } from "../errors.js";
/**
 * Acquires a lock and returns its release function. The lock is also released when the page is suspended. Rejects with the signal's
 * reason if it aborts first.
 */
export declare function hold(name: string, signal: AbortSignal): Promise<() => void>;
/** Calls `callback` when the current holder of the lock is gone, unless the signal aborts first. */
export declare function onReleased(name: string, signal: AbortSignal, callback: () => void): void;
/** See `Host.withLock`. A suspended page keeps this lock, because the action would later go on deleting or replacing the store. */
export declare function withStoreLock<T>(store: string, action: () => Promise<T>, waitMs?: number): Promise<T>;
/** The name of a store's lock and channel. */
export declare const storeLockName: (store: string) => string;
/** The name of the lock that a page's worker holds while it runs. */
export declare const workerLockName: (page: string) => string;
/** Creates the error for a store that another context has locked. */
export declare function locked(how?: string): StoreError;
