/**
 * Hooks that subscribe a component to the conversation list or to the view of one conversation, so that it re-renders
 * when a post arrives.
 */
import { useEffect, useMemo } from "react";
import { ConclaveError } from "../rules/errors.js";
import type { Address } from "../rules/types.js";
import { createOptionCheck } from "../rules/util/options.js";
import { conversation, conversations } from "../app/conversations.js";
import { LOADING, LOADING_LIST } from "../views/rules/loading_placeholders.js";
import type { ConversationSnapshot, ConversationsSnapshot, Row } from "../conversations/rules/types.js";
import type { ConversationActions, ConversationsOptions, ConversationView } from "../views/types.js";
import { useReadableEndpoint } from "./provider.js";
import { useLive } from "./use_live.js";
import { rowsToMark } from "../views/rules/marked_rows.js";
import { internalsOf } from "../endpoint/internals.js";

/** Options for `useConversation`. */
export interface UseConversationOptions {
  /**
   * Whether to mark the rendered rows as read whenever the page is visible. Older unread posts are loaded first, up to
   * 500 rows. Any beyond that stay unread, and `gap` stays `unread`, until you call `loadOlder`.
   */
  readonly markRead?: boolean;
}

/**
 * The maximum number of rows that `markRead` loads automatically. A limit is needed because other members control how
 * many unread posts there are.
 */
const UNREAD_ROWS_MAX = 500;

const checkOptions = /* @__PURE__ */ createOptionCheck<UseConversationOptions>({ markRead: true });

/** Returns the list of conversations, newest first, with conversations from strangers at the end. */
export function useConversations(options: ConversationsOptions = {}): ConversationsSnapshot {
  const endpoint = useReadableEndpoint();
  return useLive(endpoint && conversations(endpoint, options), LOADING_LIST);
}

/**
 * Binds the view's actions to `rows`, the rows that the component has rendered, so that `send` and `markRead` treat
 * those rows as seen by default.
 */
function bindActions(
  view: ConversationView | undefined,
  rows: readonly Row[],
  error: Error | undefined,
): ConversationActions {
  const open = (): ConversationView => {
    if (view === undefined)
      throw error ?? new ConclaveError("closed", "the conversation is not open: wait until `isLoading` is false");
    return view;
  };
  return {
    send: async (content, options) => open().send(content, { ...options, shown: options?.shown ?? rows }),
    retryUnsent: async (row) => open().retryUnsent(row),
    removeUnsent: async (row) => open().removeUnsent(row),
    removeFiles: async (...mistaken) => open().removeFiles(...mistaken),
    markRead: async (shown) => view?.markRead(rowsToMark(shown, rows)),
    setAside: async (row) => open().setAside(row),
    loadOlder: async () => view?.loadOlder(),
    loadNewer: async () => view?.loadNewer(),
    openAt: async (key) => open().openAt(key),
    scan: () => open().scan(),
    export: async (options) => open().export(options),
    accept: async () => open().accept(),
    acceptDevice: async (device) => open().acceptDevice(device),
    block: async () => open().block(),
    hide: async () => open().hide(),
    unhide: async () => open().unhide(),
    unmute: async () => open().unmute(),
  };
}

/**
 * Returns a conversation's rows and the actions that the user can take in it. `send` and `markRead` assume that the
 * user has seen the rows of the current render. An invalid address is reported in `error`. Without an address, and
 * during server rendering, the conversation stays in the loading state.
 *
 * @example
 * ```tsx
 * const { rows, send } = useConversation("agent:shop", { markRead: true });
 * ```
 */
export function useConversation(
  address: Address | undefined,
  options: UseConversationOptions = {},
): ConversationSnapshot & ConversationActions {
  checkOptions(options);
  const endpoint = useReadableEndpoint();
  const { view, initial } = useMemo((): { view?: ConversationView; initial: ConversationSnapshot } => {
    if (endpoint === undefined || address === undefined) return { initial: LOADING };
    try {
      return { view: conversation(endpoint, address), initial: LOADING };
    } catch (error) {
      return { initial: { ...LOADING, isLoading: false, error: error as ConclaveError } };
    }
  }, [endpoint, address]);
  const snapshot = useLive(view, initial);
  const actions = useMemo(
    () => bindActions(view, snapshot.rows, snapshot.error),
    [view, snapshot.rows, snapshot.error],
  );
  const isDue = options.markRead === true && snapshot.unread > 0;
  const mustLoadUnread = snapshot.gap === "unread" && snapshot.rows.length < UNREAD_ROWS_MAX;
  useEffect(() => {
    if (!isDue || endpoint === undefined) return undefined;
    if (mustLoadUnread) return void actions.loadOlder();
    // Logging a failure is enough, because the app still shows the rows as unread.
    const mark = (): void =>
      void (
        document.hidden || actions.markRead().catch(internalsOf(endpoint).log.failureHandler("marking posts as read"))
      );
    mark();
    document.addEventListener("visibilitychange", mark);
    return () => document.removeEventListener("visibilitychange", mark);
  }, [endpoint, isDue, mustLoadUnread, actions, snapshot.unread]);
  return useMemo(() => ({ ...snapshot, ...actions }), [snapshot, actions]);
}
