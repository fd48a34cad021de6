/** A page renders a conversation from plain data. These are the public types of that snapshot. */
import type { FilePart } from "../../rules/content/read.js";
import type { PostExcerpt } from "../../rules/display/excerpt.js";
import type { PostDisplay } from "../../rules/display/types.js";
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
import type { DeviceCheck } from "../../users/rules/judgement.js";

/** How far a post has come. Show it at every status, but act only on a `certified` one. */
export type RowStatus =
  /** Stored on this device. It leaves when the deployment can be reached. */
  | "waiting"
  /** The members can read it. It has only its author's word, and may never be certified. */
  | "sent"
  /** Signed and stored by a quorum. Only such posts are in an export. */
  | "certified"
  /** This device will not get it certified, because it is retired itself, or a device that must sign is. `error` says which. */
  | "failed";

/** One post, ready to show. It has every field that the report of an export shows of that post. */
export interface Row extends PostDisplay {
  /** Unique among the rows, and the same from `waiting` to `certified`. Use it as a list's key. */
  readonly key: string;
  /** The author's user, or the author if it has none. A user id can be any text: show it with {@link client!markHidden markHidden}. */
  readonly from: Party;
  /** The agent that signed it. */
  readonly author: AgentAddress;
  /** Whether this agent or another device of its user wrote it. */
  readonly mine: boolean;
  /**
   * When the backend got the post from its author, in milliseconds since the epoch by the backend's clock. Show this time: no member
   * can set it back. It is `undefined` for this agent's own posts, and for a post that this device has only as a
   * certified record, for example after it was away from a group of four or more. It is not signed, and no export has it.
   */
  readonly receivedAt: number | undefined;
  /** The `hash` of the post that this one answers, by its author's word. Show it as its `quotation`. */
  readonly replyTo: string | undefined;
  /** Pass one to `Endpoint.download`. */
  readonly files: readonly FilePart[];
  /** The content as it was signed. Until the post is certified, a dishonest author can still change it. */
  readonly content: Content;
  readonly status: RowStatus;
  /** Why the post has `failed`. */
  readonly error: string | undefined;
  /**
   * The others cannot certify this post unless its author's device is online again, as far as this device has read. Tell the author.
   * `false` is no promise: all the others may have to come, and the author's vote may not have left the device yet.
   */
  readonly needsAuthor: boolean;
  readonly isUnread: boolean;
  /**
   * Posts above this row are hidden, still on their way, or unread in an older page. Show the gap, because a post that is
   * written below it gets a note.
   */
  readonly followsGap: boolean;
  readonly hash: string;
  /** Pass it to `Endpoint.proof`. */
  readonly postId: string;
  /** The signatures and votes so far, until the post is certified. */
  readonly progress: PostEvent | undefined;
  /** The post in the history, once it is certified. Among four or more members, it can still gain signers. */
  readonly entry: HistoryEntry | undefined;
}

/** The fields of a {@link Row} that cost the same for any text. */
export type RowHeader = Omit<Row, "parts" | "text" | "files" | "quotation" | "marks" | "followsGap">;

/** One agent of a conversation. */
export interface ConversationMember {
  readonly agent: AgentAddress;
  /** `undefined` for an agent that is no device, and while the Registry has not named a device's user. */
  readonly user: UserAddress | undefined;
  /** Whether its word counts now. The posts of an `unaccepted` device are hidden until {@link ConversationActions.acceptDevice}. */
  readonly device: DeviceCheck;
  /**
   * A post waits for this member, and none was certified for five seconds. In a group of four or more, not every awaited member is needed.
   * If its `device` is `retired`, it has left its own post unsigned, and no later post will be certified. Do not show that as a wait.
   */
  readonly isAwaited: boolean;
  /**
   * This member is awaited, and its user has used that other device since. A first post has it at once, and a later one after an hour,
   * unless other members can end the wait.
   * Offer a new conversation: give {@link addressWith} this member's `user`, and the `agent` of each that has not moved. The waiting post
   * cannot be withdrawn, and is still certified if she returns.
   */
  readonly movedTo?: Device;
}

/** A stranger's wish to talk. Answer it with {@link ConversationActions.accept}, {@link ConversationActions.block} or a post. */
export interface ConversationInvitation {
  readonly from: Party;
  /** `true` if the conversation is not read until it is accepted. See the option `accept` of `Endpoint.open`. */
  readonly isWaiting: boolean;
  /** While it waits: the start of the first post, ready to show, once that is fetched. It is not certified. */
  readonly preview: string | undefined;
}

/**
 * What the view of a conversation shows at one moment. The `error` `not-a-member` means that it is on another device of the own user, and
 * `foreign-group` that it is somebody else's.
 */
export interface ConversationSnapshot extends LoadState {
  /** The certified posts in their certified order, and then the posts that are announced or unsent. */
  readonly rows: readonly Row[];
  /** Whether {@link ConversationActions.loadOlder} finds more rows. */
  readonly hasOlder: boolean;
  /** Whether {@link ConversationActions.openAt} has left out newer rows, which {@link ConversationActions.loadNewer} adds. */
  readonly hasNewer: boolean;
  /** How many of the others' posts are not marked as read, also among the rows that are not loaded. */
  readonly unread: number;
  /** Every member, this agent included, sorted by name. */
  readonly members: readonly ConversationMember[];
  /**
   * The members that the Registry does not know, so that a post would fail with `unknown-agent`. Only a view with a subscriber asks, and
   * `isLoading` does not wait for the answer. It asks again at least every five minutes, and so does each `send`.
   */
  readonly unregistered: readonly AgentAddress[];
  /** Since when the members with `isAwaited` are awaited, by the backend's clock. `undefined` if none is, or if the store has no such time. */
  readonly awaitedSince: number | undefined;
  readonly invitation: ConversationInvitation | undefined;
  /**
   * Why a row has {@link Row.followsGap}; `undefined` if none has. Tell the user, because a post that is written now gets a note.
   * Of several causes, this is the first:
   *
   * - `unread`: an older page has unread posts. Call or offer {@link ConversationActions.loadOlder}.
   * - `hidden`: a device's posts wait for {@link ConversationActions.acceptDevice}.
   * - `loading`: posts are still on their way, after an absence.
   */
  readonly gap: "unread" | "hidden" | "loading" | undefined;
  /**
   * The keys of up to 32 rows that stand where a view on this device has shown other, uncertified posts. That may have been during an
   * earlier visit, and the rows may not be loaded. Unless it is empty, warn the person: her next post gets a mark. Sending that empties it.
   */
  readonly changedRows: readonly string[];
  /** A member has used up its storage quota. The conversation is not read until {@link ConversationActions.accept}. */
  readonly isFull: boolean;
  /** The other member of two is blocked, so the list has it apart. {@link ConversationActions.accept} ends the block. */
  readonly isBlocked: boolean;
  /**
   * This device is retired, or so many others are that no post can be certified again. The rows stay, and
   * {@link ConversationActions.send} fails. {@link addressWith} finds a new conversation for the same users.
   */
  readonly isEnded: boolean;
}

/** The two forms of a conversation's address. */
export interface ConversationAddresses {
  /** The form in this endpoint's messages and events: `agent:NAME` if there is only one other member. */
  readonly address: Address;
  /** The form that {@link addressWith} returns. It is the same for every member, so use it in links and in your database. */
  readonly sharedAddress: GroupAddress;
}

/** What the list of {@link conversations} shows at one moment. */
export interface ConversationsSnapshot extends LoadState {
  /** The newest first, but those from strangers after all others. It is empty while the list is loading. */
  readonly conversations: readonly ConversationSummary[];
  /** How many conversations are invitations, whatever the `limit`. Show it above the list, because their lines come last. */
  readonly invitations: number;
  /** One entry for each agent that this one has blocked, whatever the `limit`. Open it to read or export its posts, or to end the block. */
  readonly blocked: readonly BlockedConversation[];
}

/** The conversation with a blocked agent alone. It has no posts if that agent was blocked from a group. */
export interface BlockedConversation extends ConversationAddresses {
  /** The agent's user, or the agent if it has none. */
  readonly member: Party;
}

/** A line in the list of {@link conversations}. */
export interface ConversationSummary extends ConversationAddresses {
  /** The other members: the user of each device, and each other agent. */
  readonly members: readonly Party[];
  /** The newest post, with the start of its text. Only the uncertified posts and the last four certified ones are searched. */
  readonly last: (RowHeader & PostExcerpt) | undefined;
  /** This device's oldest post that {@link Row.needsAuthor | needs it online again}. That need not be the `last` one. */
  readonly postNeedingYou: RowHeader | undefined;
  /** As in {@link ConversationSnapshot.unread}. */
  readonly unread: number;
  /** A stranger began the conversation, and this agent has neither accepted nor answered it. */
  readonly isFromStranger: boolean;
  /** It is from a stranger who is not blocked. The group of a blocked one goes on, but asks for no answer. */
  readonly isInvitation: boolean;
  /** Another user has used a device since the one that is in this conversation, by the stored lists. It tells two lines with her apart. */
  readonly hasEarlierDevice: boolean;
  /** As in {@link ConversationSnapshot.isEnded}, by the stored device lists. The list asks the Registry for no newer ones. */
  readonly isEnded: boolean;
}
