/** A component must render again when a post arrives. These hooks subscribe it to the list of conversations, or to the view of one. */
import { useEffect, useMemo } from "react";
import { ConclaveError } from "../rules/errors.js";
import type { Address } from "../rules/types.js";
import { optionCheck } from "../rules/util/options.js";
import { conversation, conversations } from "../app/conversations.js";
import { LOADING, LOADING_LIST } from "../conversations/rules/loading.js";
import type { ConversationSnapshot, ConversationsSnapshot, Row } from "../conversations/rules/types.js";
import type { ConversationActions, ConversationsOptions, ConversationView } from "../conversations/types.js";
import { useReadable } from "./provider.js";
import { useLive } from "./use_live.js";

/** How to use a conversation. */
export interface UseConversationOptions {
  /** Marks the rendered rows as read whenever the page is visible. It first loads older unread posts, up to 500 rows. */
  readonly markRead?: boolean;
}

/** Another member chooses how many unread posts there are. */
const UNREAD_ROWS_MAX = 500;

const checkOptions = /* @__PURE__ */ optionCheck<UseConversationOptions>({ markRead: true });

/** Returns the conversations, the newest first, and after them those from strangers. */
export function useConversations(options: ConversationsOptions = {}): ConversationsSnapshot {
  const endpoint = useReadable();
  return useLive(endpoint && conversations(endpoint, options), LOADING_LIST);
}

/** The actions of a component that has rendered these rows. */
function actionsOf(
  view: ConversationView | undefined,
  rows: readonly Row[],
  error: Error | undefined,
): ConversationActions {
  const open = (): ConversationView => {
    if (view === undefined)
      throw error ?? new ConclaveError("closed", "the conversation is not open: wait for `isLoading` to end");
    return view;
  };
  return {
    send: async (content, options) => open().send(content, { ...options, shown: options?.shown ?? rows }),
    markRead: async (shown) => view?.markRead(Array.isArray(shown) ? shown : rows),
    loadOlder: async () => view?.loadOlder(),
    loadNewer: async () => view?.loadNewer(),
    openAt: async (key) => open().openAt(key),
    scan: () => open().scan(),
    export: async (options) => open().export(options),
    accept: async () => open().accept(),
    acceptDevice: async (device) => open().acceptDevice(device),
    block: async () => open().block(),
  };
}

/**
 * Returns a conversation's rows, and what a person can do in it. `send` and `markRead` take the rows of this render as shown.
 * An invalid address is reported in `error`. Without an address, and on a server, the conversation stays loading.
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
  const endpoint = useReadable();
  const { view, initial } = useMemo((): { view?: ConversationView; initial: ConversationSnapshot } => {
    if (endpoint === undefined || address === undefined) return { initial: LOADING };
    try {
      return { view: conversation(endpoint, address), initial: LOADING };
    } catch (error) {
      return { initial: { ...LOADING, isLoading: false, error: error as ConclaveError } };
    }
  }, [endpoint, address]);
  const snapshot = useLive(view, initial);
  const actions = useMemo(() => actionsOf(view, snapshot.rows, snapshot.error), [view, snapshot.rows, snapshot.error]);
  const isDue = options.markRead === true && snapshot.unread > 0;
  const mustLoadUnread = snapshot.gap === "unread" && snapshot.rows.length < UNREAD_ROWS_MAX;
  useEffect(() => {
    if (!isDue || endpoint === undefined) return undefined;
    // `markRead` covers the older pages too, so their unread posts must get rows first.
    if (mustLoadUnread) return void actions.loadOlder();
    // After a failure the rows stay unread, which the app shows.
    const mark = (): void =>
      void (document.hidden || actions.markRead().catch(endpoint.log.onFailure("marking posts as read")));
    mark();
    document.addEventListener("visibilitychange", mark);
    return () => document.removeEventListener("visibilitychange", mark);
  }, [endpoint, isDue, mustLoadUnread, actions, snapshot.unread]);
  return useMemo(() => ({ ...snapshot, ...actions }), [snapshot, actions]);
}
