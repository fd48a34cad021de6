/** The public types of conversation snapshots: the plain data from which a page renders a conversation. */
import type { FilePart } from "../../rules/content/read.js";
import type { PostExcerpt } from "../../rules/display/excerpt.js";
import type { PostDisplay } from "../../rules/display/types.js";
import type { ErrorCode } from "../../rules/error_codes.js";
import type { LoadState } from "./load_state.js";
import type { PostEvent } from "../../rules/events.js";
import type {
  Address,
  AgentAddress,
  Content,
  GroupAddress,
  HistoryEntry,
  Party,
  UserAddress,
} from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import type { DeviceCheck } from "../../users/rules/author_check.js";

/** A post's progress towards certification. Display posts of any status, but act only on `certified` ones. */
export type RowStatus =
  /** The post is stored on this device and will be sent once the deployment is reachable. */
  | "waiting"
  /** The members can read the post, but only its author vouches for it, and it may never be certified. */
  | "sent"
  /** The post has been signed and stored by a quorum. Only certified posts are included in an export. */
  | "certified"
  /**
   * The post will not be certified as things stand, and the row's `error` gives the reason. If the row has an `outbox`
   * status, the post was refused before it left. Otherwise this device, or one that must sign, is retired.
   */
  | "failed";

/**
 * What is happening to a post that has not left this device's outbox. A conversation's posts leave in order.
 *
 * - `queued`: it waits for the network, for a lookup or for an earlier post.
 * - `held`: it was written while the login was in doubt, and waits until the deployment has confirmed that.
 * - `uploading`: its files are being uploaded. `fraction` is between 0 and 1.
 * - `refused`: it stays, and so do the later ones, until you call {@link ConversationActions.retryUnsent} or
 *   {@link ConversationActions.removeUnsent}.
 * - `interrupted`: like `refused`, but it cannot be retried, because release 0.9.0 saved only its text and `fileNames`.
 */
export type OutboxStatus = (
  | { readonly state: "queued" | "held" | "refused" }
  | { readonly state: "uploading"; readonly fraction: number }
  | { readonly state: "interrupted"; readonly fileNames: readonly string[] }
) & {
  /** @internal The last certified post that had reached the author when they started writing. */
  readonly reachedUpTo: { readonly position: number; readonly hash: string | null };
};

/** One post, ready to display. Includes every field that the report on an export shows for the post. */
export interface Row extends PostDisplay {
  /**
   * An identifier that is unique among the rows and stays the same from `waiting` to `certified`. Use it as the key
   * when rendering a list.
   */
  readonly key: string;
  /**
   * The user who wrote the post, or the authoring agent if it has no user. A user id can contain arbitrary text, so
   * display it with {@link client!markHidden markHidden}.
   */
  readonly from: Party;
  /** The agent that wrote and signed the post. */
  readonly author: AgentAddress;
  /** Whether the post was written by this agent or by another device of the same user. */
  readonly mine: boolean;
  /**
   * When the backend received the post from its author, in milliseconds since the epoch on the backend's clock. Prefer
   * this time for display, because no member can backdate it. It is `undefined` for this agent's own posts, and for
   * posts that this device received only as certified records, for example after being offline in a group of four or
   * more. The time is not signed and is not included in exports.
   */
  readonly receivedAt: number | undefined;
  /**
   * The `hash` of the post that this post replies to, as claimed by the author. Use `quotation` to display that post.
   */
  readonly replyTo: string | undefined;
  /** The files attached to the post. Pass one to `Endpoint.download` to fetch its contents. */
  readonly files: readonly FilePart[];
  /** The content as it was signed. Until the post is certified, a dishonest author can still change it. */
  readonly content: Content;
  readonly status: RowStatus;
  /**
   * The reason for the failure if `status` is `failed`. On any other uncertified post of this device, the reason why
   * the last attempt to send it was refused. The endpoint keeps trying.
   */
  readonly error: string | undefined;
  /** The code of `error`, unless that is a retired device. */
  readonly errorCode: ErrorCode | undefined;
  /** Set while the post is in this device's outbox, from which it can still be removed. */
  readonly outbox: OutboxStatus | undefined;
  /**
   * Whether this post is uncertified and its author's device has yet to publish its vote, as far as this device knows.
   * If so, tell the author to stay online or come back. `false` does not guarantee certification, because other members
   * may still have to come online.
   */
  readonly needsAuthor: boolean;
  readonly isUnread: boolean;
  /**
   * Whether posts are missing just above this row, because they are hidden, still loading, or unread in an older page.
   * Display the gap, because a post written below it is marked with a note that its author had not seen those posts.
   */
  readonly followsGap: boolean;
  /** The post's hash. While `outbox` is set, there is none yet, and this is the `postId`. */
  readonly hash: string;
  /** The post's id, which `Endpoint.proof` takes. */
  readonly postId: string;
  /** The signatures and votes collected so far, or `undefined` once the post is certified. */
  readonly progress: PostEvent | undefined;
  /**
   * The post's history entry, or `undefined` until it is certified. With four or more members, the entry can still gain
   * signers afterwards.
   */
  readonly entry: HistoryEntry | undefined;
}

/** The fields of a {@link Row} that are cheap to compute regardless of the post's text. */
export type RowHeader = Omit<Row, "parts" | "text" | "files" | "quotation" | "marks" | "followsGap">;

/** An agent that is a member of a conversation. */
export interface ConversationMember {
  readonly agent: AgentAddress;
  /**
   * The user that this device belongs to. `undefined` if the agent is not a device, or if the Registry has not reported
   * its user yet.
   */
  readonly user: UserAddress | undefined;
  /**
   * The device's current status, which determines whether its posts are trusted. The posts of an `unaccepted` device
   * are hidden until you call {@link ConversationActions.acceptDevice}.
   */
  readonly device: DeviceCheck;
  /**
   * Whether a post is waiting for this member and no post has been certified for five seconds. In a group of four or
   * more, not every awaited member has to respond. If `device` is `retired`, the member has left its own post unsigned
   * and no later post will ever be certified, so do not present that case as a wait.
   */
  readonly isAwaited: boolean;
  /**
   * The device that this member's user has used more recently than this one. It is set in two cases:
   *
   * - A post is waiting for this member (`isAwaited`) and cannot be certified by the other members alone: immediately
   *   for a conversation's first post, and after an hour for later posts.
   * - A group of four or more continues without this member, whose device is retired or idle, or has missed posts for
   *   an hour. That takes a week, or a full page of posts, if the user has been using both devices.
   *
   * Offer to start a new conversation: call {@link addressWith} with this member's `user`, and with the `agent` of each
   * member that has not changed device. A waiting post cannot be withdrawn, and will still be certified if the
   * original device comes back online.
   */
  readonly movedTo?: Device;
}

/**
 * A stranger's request to start a conversation. Respond with {@link ConversationActions.accept} or
 * {@link ConversationActions.block} or, unless `isWaiting` is set, by sending a post.
 */
export interface ConversationInvitation {
  readonly from: Party;
  /**
   * Whether the endpoint holds off reading the conversation until the invitation is accepted. See the `accept` option
   * of `Endpoint.open`. Until then {@link ConversationActions.send} fails, so hide the message field.
   */
  readonly isWaiting: boolean;
  /**
   * An excerpt of the first post, ready to display. Available while `isWaiting` is set, once the post has been fetched.
   * The excerpt is not certified.
   */
  readonly preview: string | undefined;
}

/**
 * The state of a conversation's view at one moment. An `error` with the code `not-a-member` means that the conversation
 * is on another of this user's devices, which `members` lists and which may be retired. The code `user-not-in-group`
 * means that it belongs to other people.
 */
export interface ConversationSnapshot extends LoadState {
  /**
   * The certified posts in certified order, followed by the posts that are not yet certified, whether sent or unsent.
   */
  readonly rows: readonly Row[];
  /**
   * The rows' files that this device does not have, by `digest`. A page fetches a known member's files as they arrive
   * (`saving`). An `unsaved` one can be downloaded only until the deployment deletes it. A file that is `gone` has been
   * deleted there, but other members may still have it.
   */
  readonly unsavedFiles: Readonly<Record<string, "saving" | "unsaved" | "gone">>;
  /** Whether there are older rows for {@link ConversationActions.loadOlder} to load. */
  readonly hasOlder: boolean;
  /**
   * Whether there are newer rows for {@link ConversationActions.loadNewer} to load, which happens after a jump with
   * {@link ConversationActions.openAt}.
   */
  readonly hasNewer: boolean;
  /** The number of other members' posts that are not marked as read, including posts that are not loaded. */
  readonly unread: number;
  /** Every member, this agent included, sorted by name. */
  readonly members: readonly ConversationMember[];
  /**
   * The members that are unknown to the Registry, and would make sending fail with `unknown-agent`. The lookup runs
   * only while the view has a subscriber, and `isLoading` does not wait for it. It is repeated at least every five
   * minutes, and on each `send`.
   */
  readonly unregistered: readonly AgentAddress[];
  /**
   * When the wait for the members with `isAwaited` started, on the backend's clock. `undefined` if no member is
   * awaited, or if the store has not recorded the time.
   */
  readonly waitingSince: number | undefined;
  readonly invitation: ConversationInvitation | undefined;
  /**
   * The reason why a row has {@link Row.followsGap} set, or `undefined` if no row does. Tell the user, because a post
   * written now is marked with a note that its author had not seen the missing posts. If several reasons apply, this is
   * the first of:
   *
   * - `unread`: an older page contains unread posts. Call or offer {@link ConversationActions.loadOlder}.
   * - `hidden`: a device's posts are hidden until you call {@link ConversationActions.acceptDevice}.
   * - `loading`: posts are still loading after a period offline.
   */
  readonly gap: "unread" | "hidden" | "loading" | undefined;
  /**
   * The keys of up to 32 rows that have taken the place of different, uncertified posts that a view on this device
   * showed earlier, possibly during a previous visit. The rows are not necessarily loaded. If the list is not empty,
   * tell the user that their next post will carry a warning, visible to its readers, that its author was shown
   * different posts. Sending that post clears the list.
   */
  readonly changedRows: readonly string[];
  /**
   * Whether a member has used up its storage quota. The endpoint stops reading the conversation until you call
   * {@link ConversationActions.accept}.
   */
  readonly isFull: boolean;
  /**
   * Whether a block keeps this device from reading and signing the conversation's posts. With two members, the other
   * one is blocked, and {@link ConversationActions.accept} unblocks it. A group is blocked if it is an invitation from
   * a blocked sender, or has a blocked member and no posts yet. To undo that, unblock the member in its own
   * conversation, which {@link ConversationsSnapshot.blocked} lists.
   */
  readonly isBlocked: boolean;
  /**
   * Whether this is a group that the user has {@link ConversationActions.hide | hidden}, or a blocked invitation. The
   * view then has no rows and nothing unread, and {@link ConversationActions.send} fails. Unless `isBlocked` is also
   * set, tell the user that this device still signs the group's posts, and offer {@link ConversationActions.unhide}.
   */
  readonly isHidden: boolean;
  /**
   * Whether this group sends no Web Push because one of its members is blocked. The backend cannot tell who caused a
   * push, so it cannot leave out only that member's. Tell the user, and offer {@link ConversationActions.unmute}.
   */
  readonly isMuted: boolean;
  /**
   * Whether the conversation has ended, because this device is retired or so many others are that no post can be
   * certified again. The rows remain available, but {@link ConversationActions.send} fails. Use {@link addressWith} to
   * get a new conversation with the same users.
   */
  readonly isEnded: boolean;
}

/** The two forms of a conversation's address. */
export interface ConversationAddresses {
  /**
   * The address as it appears in this endpoint's messages and events: `agent:NAME` if there is only one other member.
   */
  readonly address: Address;
  /**
   * The address as {@link addressWith} returns it. It is the same for every member, so use it in links and in your
   * database.
   */
  readonly sharedAddress: GroupAddress;
}

/** The state of the {@link conversations} list at one moment. */
export interface ConversationsSnapshot extends LoadState {
  /**
   * The conversations, newest first, with those from strangers after all the others. Empty while the list is loading.
   */
  readonly conversations: readonly ConversationSummary[];
  /**
   * The total number of invitations, regardless of `limit`. Display it above the list, because invitations are listed
   * last.
   */
  readonly invitations: number;
  /**
   * One entry for each blocked agent, regardless of `limit`. Open an entry's conversation to read or export its posts,
   * or to unblock the agent.
   */
  readonly blocked: readonly BlockedConversation[];
  /**
   * The groups that the user has {@link ConversationActions.hide | hidden}, regardless of `limit`. They are not in
   * `conversations`. Open one to show it again.
   */
  readonly hidden: readonly HiddenConversation[];
}

/** A group that the user has hidden. */
export interface HiddenConversation extends ConversationAddresses {
  /** The other members, as in {@link ConversationSummary.members}. */
  readonly members: readonly Party[];
}

/** The one-to-one conversation with a blocked agent. It has no posts if the agent was blocked from within a group. */
export interface BlockedConversation extends ConversationAddresses {
  /** The blocked agent's user, or the agent itself if it has no user. */
  readonly member: Party;
}

/** An entry in the {@link conversations} list. */
export interface ConversationSummary extends ConversationAddresses {
  /** The other members. Devices are represented by their user, and other agents by their own address. */
  readonly members: readonly Party[];
  /**
   * The newest post, with an excerpt of its text. Only the uncertified posts and the last four certified posts are
   * considered.
   */
  readonly last: (RowHeader & PostExcerpt) | undefined;
  /**
   * This device's oldest post that {@link Row.needsAuthor | still needs the device to be online}. It is
   * not necessarily the same post as `last`.
   */
  readonly postNeedingAuthor: RowHeader | undefined;
  /** The oldest post in this device's {@link Row.outbox | outbox}. Any later ones wait for it. */
  readonly unsentPost: RowHeader | undefined;
  /** The number of unread posts, as in {@link ConversationSnapshot.unread}. */
  readonly unread: number;
  /** Whether a stranger started the conversation and this agent has neither accepted it nor replied. */
  readonly isFromStranger: boolean;
  /**
   * Whether the conversation is an invitation, that is, from a stranger who is not blocked. A group that a known member
   * started continues if that member is blocked later, and the user is not asked to accept it.
   */
  readonly isInvitation: boolean;
  /**
   * Whether another user in this conversation has since switched to a different device, according to the stored device
   * lists. Use it to distinguish two conversations with the same user.
   */
  readonly hasSwitchedDevice: boolean;
  /**
   * Whether the conversation has ended, as in {@link ConversationSnapshot.isEnded}. Based on the stored device lists,
   * which the conversation list does not refresh from the Registry.
   */
  readonly isEnded: boolean;
}
