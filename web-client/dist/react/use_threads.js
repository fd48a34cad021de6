/** The hooks on `@conclave/client/threads`. */
import { useEffect, useMemo } from "react";
import { SendError } from "../errors.js";
import { thread, threads } from "../threads/index.js";
import { LOADING } from "../threads/state.js";
import { optionCheck } from "../util/options.js";
import { useEndpoint } from "./provider.js";
import { useLive } from "./use_live.js";
const checkOptions = /* @__PURE__ */ optionCheck(
  { markRead: true },
  (message) => new SendError("invalid-options", message),
);
/** Returns the threads, the newest first. It is `undefined` until they have been read. */
export function useThreads() {
  const endpoint = useEndpoint();
  return useLive(endpoint && threads(endpoint), undefined);
}
/** The actions of a component that has rendered `state`. */
function actionsOf(opened, { rows, error }) {
  const open = () => {
    if (opened === undefined)
      throw error ?? new SendError("closed", "the thread is not open: wait for `isLoading` to end");
    return opened;
  };
  return {
    send: async (content, options) => open().send(content, { ...options, shown: options?.shown ?? rows }),
    markRead: async (shown) => opened?.markRead(Array.isArray(shown) ? shown : rows),
    loadOlder: async () => opened?.loadOlder(),
    discard: async (row) => open().discard(row),
    accept: async () => open().accept(),
    acceptDevice: async (device) => open().acceptDevice(device),
    block: async () => open().block(),
  };
}
/**
 * Returns a thread's rows, and what a person can do in it. `send` and `markRead` take the rows of this render as shown.
 * An invalid address is reported in `error`. Without an address, the thread stays loading.
 *
 * @example
 * ```tsx
 * const { rows, send } = useThread("agent:shop", { markRead: true });
 * ```
 */
export function useThread(address, options = {}) {
  checkOptions(options);
  const endpoint = useEndpoint();
  const [opened, initial] = useMemo(() => {
    try {
      return [endpoint && address !== undefined ? thread(endpoint, address) : undefined, LOADING];
    } catch (error) {
      return [undefined, { ...LOADING, isLoading: false, error: error }];
    }
  }, [endpoint, address]);
  const state = useLive(opened, initial);
  const actions = useMemo(() => actionsOf(opened, state), [opened, state.rows, initial]);
  const isDue = options.markRead === true && state.unread > 0;
  useEffect(() => {
    if (!isDue) return undefined;
    // After a failure the rows stay unread, which the app shows.
    const mark = () => void (document.hidden || actions.markRead().catch(() => undefined));
    mark();
    document.addEventListener("visibilitychange", mark);
    return () => document.removeEventListener("visibilitychange", mark);
  }, [isDue, actions, state.unread]);
  return useMemo(() => ({ ...state, ...actions }), [state, actions]);
}
