/**
 * The messages with which the store owner serves a tab's views. The tab sends a `ViewQuery`, and receives the view's
 * state followed by each change to it.
 */
import type { Address, AgentAddress, Post } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import type { Patch } from "../../rules/util/patch.js";
import type { HistoryWindow, WindowMove } from "./history_window.js";
import type { ListSection } from "./list.js";
import type { StoredMemberInfo } from "./membership.js";
import type { ServedPost } from "./post_rows.js";
import type { ConversationSnapshot, ConversationsSnapshot, ConversationSummary, RowHeader } from "./types.js";

/** Asks for a conversation's posts. `move` applies to `window`, so repeating a query is harmless. */
export interface ConversationQuery {
  readonly kind: "conversation";
  readonly address: Address;
  readonly window: HistoryWindow | undefined;
  readonly move: WindowMove;
  readonly pageSize: number;
}

/** Asks for the first `limit` entries in one section of the conversation list. */
export interface ListQuery {
  readonly kind: ListSection;
  readonly limit: number;
}

export type ViewQuery = (ConversationQuery | ListQuery) & {
  /** A random id of the watch, which lets the tab replace its query. */
  readonly id: string;
  /** A number that increases with each of the watch's queries. */
  readonly serial: number;
  /** Whether the tab is still opening, and would rather show part of a store than wait until it has been verified. */
  readonly acceptsUnverified: boolean;
};

/**
 * A change to a view's state, or the serialised error that has kept it from being read. A watch's first patch contains
 * the whole state. `serial` identifies the last query that has been answered in full, and is 0 for a partial state.
 */
export type ViewChange<State = object> = { readonly serial: number } & (
  | { readonly patch: Patch<State> }
  | { readonly failure: object }
);

/** The facts that decide what a user can do in a conversation. See `ConversationSnapshot` for the flags. */
export interface ConversationStatus {
  readonly members: readonly StoredMemberInfo[];
  /** The number of certified posts. */
  readonly total: number;
  /** Whether the store has the conversation itself. */
  readonly hasStarted: boolean;
  /** Whether the store has the conversation, an invitation to it, or one of its uncertified posts. */
  readonly exists: boolean;
  readonly invitation: { readonly from: AgentAddress; readonly isWaiting: boolean } | undefined;
  readonly isBlocked: boolean;
  readonly isHidden: boolean;
  readonly isMuted: boolean;
}

/** A member whose user has used another device, which is not a member, more recently. */
export interface NewerDevice {
  readonly agent: AgentAddress;
  readonly device: Device;
  /** Whether the member is retired or idle. */
  readonly isOutOfUse: boolean;
}

/** The state of a conversation's view. A hidden group has no posts and nothing unread. */
export interface ServedConversation extends ConversationStatus {
  /** Until the store has been verified, there are only certified posts, without unread state or device checks. */
  readonly isVerified: boolean;
  readonly window: HistoryWindow | undefined;
  /** The posts from `window.from` to its end, followed by the uncertified ones if it includes the newest post. */
  readonly posts: readonly ServedPost[];
  /** The uncertified posts that the user has set aside. All other fields ignore them. */
  readonly setAside: readonly Pick<Post, "author" | "hash">[];
  /** Whether the conversation has uncertified posts, even if `posts` omits them. */
  readonly hasPending: boolean;
  readonly unread: number;
  /** Whether the inbox has posts that `markRead` would acknowledge although they do not count as unread. */
  readonly hasReadDeliveries: boolean;
  /**
   * The delivery id of the first post that is unread or from an unaccepted device, if it precedes the window.
   * `hasUnread` is false if only an unaccepted device's posts do.
   */
  readonly unloaded: { readonly id: string; readonly hasUnread: boolean } | undefined;
  readonly newerDevices: readonly NewerDevice[];
  readonly unsavedFiles: ConversationSnapshot["unsavedFiles"];
}

/** An entry in the conversation list, without the excerpt that the tab formats. */
export interface ServedSummary extends Omit<ConversationSummary, "last"> {
  readonly last: RowHeader | undefined;
}

/** The state of one section of the conversation list. Only the `known` section has the optional fields. */
export interface ServedList extends Partial<Pick<ConversationsSnapshot, "invitations" | "blocked" | "hidden">> {
  readonly conversations: readonly ServedSummary[];
}
