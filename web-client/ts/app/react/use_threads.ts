/** The React hooks that subscribe a component to the list of chat threads, or to one thread. */
import { useEffect, useMemo } from "react";
import { ConclaveError } from "../../rules/errors.js";
import { thread, threads } from "../threads/threads.js";
import { LOADING } from "../../rules/threads/state.js";
import type { Thread, ThreadActions, ThreadsOptions } from "../threads/types.js";
import type { ThreadAddress, ThreadState, ThreadSummary, ThreadTarget } from "../../rules/threads/types.js";
import { optionCheck } from "../../rules/util/options.js";
import { useEndpoint } from "./provider.js";
import { useLive } from "./use_live.js";

/** How to use a thread. */
export interface UseThreadOptions {
  /** Marks the rendered rows as read whenever the page is visible. */
  readonly markRead?: boolean;
}

const checkOptions = /* @__PURE__ */ optionCheck<UseThreadOptions>({ markRead: true });

/** Returns the threads, the newest first. It is `undefined` until they have been read. */
export function useThreads(options: ThreadsOptions = {}): readonly ThreadSummary[] | undefined {
  const endpoint = useEndpoint();
  return useLive(endpoint && threads(endpoint, options), undefined);
}

/** The actions of a component that has rendered `state`. */
function actionsOf(opened: Thread | undefined, { rows, error }: ThreadState): ThreadActions {
  const open = (): Thread => {
    if (opened === undefined)
      throw error ?? new ConclaveError("closed", "the thread is not open: wait for `isLoading` to end");
    return opened;
  };
  return {
    send: async (content, options) => open().send(content, { ...options, shown: options?.shown ?? rows }),
    markRead: async (shown) => opened?.markRead(Array.isArray(shown) ? shown : rows),
    loadOlder: async () => opened?.loadOlder(),
    loadNewer: async () => opened?.loadNewer(),
    openAt: async (key) => open().openAt(key),
    scan: () => open().scan(),
    shareHistory: async (device) => open().shareHistory(device),
    declineHistory: async (device) => open().declineHistory(device),
    export: async (options) => open().export(options),
    discard: async (row) => open().discard(row),
    accept: async () => open().accept(),
    acceptDevice: async (device) => open().acceptDevice(device),
    block: async () => open().block(),
  };
}

/**
 * Returns a thread's rows, and what a person can do in it. `send` and `markRead` take the rows of this render as shown.
 * An invalid address is reported in `error`. Without one, the thread stays loading. A target may be a new object at each render.
 *
 * @example
 * ```tsx
 * const { rows, send } = useThread("agent:shop", { markRead: true });
 * ```
 */
export function useThread(
  target: ThreadAddress | ThreadTarget | undefined,
  options: UseThreadOptions = {},
): ThreadState & ThreadActions {
  checkOptions(options);
  const endpoint = useEndpoint();
  const [opened, initial] = useMemo((): [Thread | undefined, ThreadState] => {
    try {
      return [endpoint && target !== undefined ? thread(endpoint, target) : undefined, LOADING];
    } catch (error) {
      return [undefined, { ...LOADING, isLoading: false, error: error as ConclaveError }];
    }
  }, [endpoint, JSON.stringify(target)]);
  const state = useLive(opened, initial);
  const actions = useMemo(() => actionsOf(opened, state), [opened, state.rows, initial]);
  const isDue = options.markRead === true && state.unread > 0;
  useEffect(() => {
    if (!isDue || endpoint === undefined) return undefined;
    // After a failure the rows stay unread, which the app shows.
    const mark = (): void =>
      void (document.hidden || actions.markRead().catch(endpoint.log.onFailure("marking a thread as read")));
    mark();
    document.addEventListener("visibilitychange", mark);
    return () => document.removeEventListener("visibilitychange", mark);
  }, [endpoint, isDue, actions, state.unread]);
  return useMemo(() => ({ ...state, ...actions }), [state, actions]);
}
