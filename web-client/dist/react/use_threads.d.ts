import type { ThreadActions, ThreadAddress, ThreadState, ThreadSummary } from "../threads/types.js";
/** How to use a thread. */
export interface UseThreadOptions {
  /** Marks the rendered rows as read whenever the page is visible. */
  readonly markRead?: boolean;
}
/** Returns the threads, the newest first. It is `undefined` until they have been read. */
export declare function useThreads(): readonly ThreadSummary[] | undefined;
/**
 * Returns a thread's rows, and what a person can do in it. `send` and `markRead` take the rows of this render as shown.
 * An invalid address is reported in `error`. Without an address, the thread stays loading.
 *
 * @example
 * ```tsx
 * const { rows, send } = useThread("agent:shop", { markRead: true });
 * ```
 */
export declare function useThread(
  address: ThreadAddress | undefined,
  options?: UseThreadOptions,
): ThreadState & ThreadActions;
