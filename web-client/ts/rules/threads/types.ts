/** What a thread shows. */
import type { FilePart } from "../content/read.js";
import type { ShownPart } from "../content/text.js";
import type { PostEvent } from "../events.js";
import type { Address, AgentAddress, Content, HistoryEntry, UserAddress } from "../types.js";

/**
 * - `user:ID`, and on a device `agent:NAME`: the thread of two members without a subject.
 * - `thread:ID`: any other {@link ThreadTarget}. The id encodes the members and the subject, and does not hide them.
 * - `group:NAME,NAME`, and `agent:NAME` between two programs: one certified conversation, whose rows are plain posts.
 */
export type ThreadAddress = Address | UserAddress | `thread:${string}`;

/** Names a thread. Nobody creates it: the same members and subject give the same thread on every device. */
export interface ThreadTarget {
  /** 1 to 7 other users or programs, in any order. You may also list yourself. */
  readonly with: readonly Party[];
  /** 1 to 128 bytes. Other subjects are other threads, with their own exports. */
  readonly subject?: string | null | undefined;
}

/** Who takes part in a thread: a user, or an agent that belongs to no user. */
export type Party = AgentAddress | UserAddress;

/** How far a row has come. Show it at every status, but act only on a `certified` one. */
export type RowStatus =
  /** Stored here. It leaves when the deployment can be reached and the receiver has a device. */
  | "waiting"
  /** The members can read it. It has only its author's word, and may never be certified. */
  | "sent"
  /** Signed and stored by a quorum. An own message is so when one device of every other member has certified it. */
  | "certified"
  /** Refused, for example because the receiver is unknown or blocked. {@link Thread.discard} removes it. */
  | "failed";

/** One line of a thread: a message, or the news that somebody has a new device. */
export interface Row {
  /** Unique in its thread, and the same from `waiting` to `certified`. Use it as a list's key. */
  readonly key: string;
  readonly kind: "post" | "new-device";
  /** The author's user, or the author if it has none. A user id can be any text: show it with {@link client!markHidden markHidden}. */
  readonly from: Party;
  /** The agent that signed it, or the new device. */
  readonly author: AgentAddress;
  /** Whether this agent or another device of its user wrote it. */
  readonly mine: boolean;
  /**
   * When it was written, by its author's word, in milliseconds since the epoch. `undefined` if the author gives no credible time, such
   * as one that is more than five minutes ahead. A post of a plain `Endpoint.send` has no time.
   */
  readonly at: number | undefined;
  /** Everything but the files, ready to show. Questions and answers are sentences, other data is JSON, and hidden characters are marked. */
  readonly text: string;
  /** The parts of a post's `text`, for a page that shows a request's input as fields. */
  readonly parts: readonly ShownPart[];
  /** Pass one to `Endpoint.download`. */
  readonly files: readonly FilePart[];
  /** The content as it was signed. Empty for a new device. */
  readonly content: Content;
  /** A message of the own user's other device, or from a shared history, stays `sent`: this device has no proof of who got it. */
  readonly status: RowStatus;
  /** Why a `failed` row was refused. */
  readonly error: string | undefined;
  readonly isUnread: boolean;
  /** The author is a retired or suspended device, and the post arrived after the device was last seen in use. Warn the reader. */
  readonly isRetired: boolean;
  /** A step of an approval or of another question: its request, decision or outcome. A page that shows approvals can leave it out. */
  readonly isApproval: boolean;
  /** A conversation that has the row in a post, for `Endpoint.proof`. It is `undefined`, like `postId`, while none has. */
  readonly conversation: Address | undefined;
  /** The hash of a signed message, which is also its `key`. A plain post has one when it has a `conversation`. */
  readonly hash: string | undefined;
  readonly postId: string | undefined;
  /** The signatures and votes so far, until the post is certified. */
  readonly progress: PostEvent | undefined;
  /** A plain post in the history, once it is certified. */
  readonly entry: HistoryEntry | undefined;
}

/** A thread in the list of {@link threads}. */
export interface ThreadSummary {
  readonly address: ThreadAddress;
  /** The others in the thread. */
  readonly members: readonly Party[];
  /** It can be any text: show it with {@link client!markHidden markHidden}. */
  readonly subject: string | null;
  /** The newest message. */
  readonly last: Row | undefined;
  /** How many of the others' messages are not marked as read. */
  readonly unread: number;
  /** A stranger began the thread, and this agent has neither accepted nor answered it. */
  readonly isInvitation: boolean;
}

/** A stranger's wish to talk. Answer it with {@link Thread.accept}, {@link Thread.block} or a message. */
export interface ThreadInvitation {
  readonly from: Party;
  /** `true` if the thread is not read until it is accepted. See the option `accept` of `Endpoint.open`. */
  readonly isWaiting: boolean;
  /** While it waits: the text of the first message, ready to show, once that is fetched. It is not certified. */
  readonly preview: string | undefined;
}

/** How much of a history has been sent or received. The unit is about one message. */
export interface HistoryProgress {
  readonly done: number;
  readonly total: number;
}

/** A member's new device asks for the old messages. Answer it with {@link Thread.shareHistory} or {@link Thread.declineHistory}. */
export interface HistoryRequest {
  /** It may belong to a thief of the login. Compare its `Endpoint.safetyNumber` with its owner. */
  readonly device: AgentAddress;
  /** Its user. One consent for a device of the own user shares all threads. */
  readonly from: Party;
  /** `undefined` until the history is shared. The request goes when all is sent. */
  readonly progress: HistoryProgress | undefined;
}

/** What a thread shows. */
export interface ThreadState {
  /** `true` until the store has been read once. */
  readonly isLoading: boolean;
  /** Why the last read failed. The other fields are then those of the read before. */
  readonly error: Error | undefined;
  /** Oldest first. A message follows those that its author had. Plain posts keep the order of their conversation. */
  readonly rows: readonly Row[];
  /** Whether {@link Thread.loadOlder} may find more rows. */
  readonly hasOlder: boolean;
  /** Whether {@link Thread.openAt} has left out newer rows, which {@link Thread.loadNewer} adds. */
  readonly hasNewer: boolean;
  /** How many of the others' messages are not marked as read, also among the older ones. */
  readonly unread: number;
  /** The members whose absence has kept a row from being certified for five seconds, and the users without a device. */
  readonly waitingFor: readonly Party[];
  /** The devices that have 640 posts to certify. On its return, such a device gets the latest 256 of the later messages, and asks for the others. */
  readonly leftOut: readonly AgentAddress[];
  /** With `newDevices: "ask"`: the devices that get nothing, and whose posts are hidden, until {@link Thread.acceptDevice}. */
  readonly heldDevices: readonly AgentAddress[];
  /** A message names one that this device lacks, for example on a new device. It has asked the members, unless the thread is an invitation. */
  readonly hasGaps: boolean;
  readonly historyRequests: readonly HistoryRequest[];
  /** While a member shares the old messages with this device. They then appear by {@link Thread.loadOlder}. */
  readonly historyProgress: HistoryProgress | undefined;
  readonly invitation: ThreadInvitation | undefined;
  /** A member has used up its storage quota. The thread is not read until {@link Thread.accept}. */
  readonly isFull: boolean;
  /**
   * A member is blocked, so the list leaves this thread out. {@link Thread.accept} ends the block. A thread of three or more continues if
   * the own user has written in it.
   */
  readonly isBlocked: boolean;
  /**
   * So many members are retired devices that no post can be certified again, and {@link Thread.send} fails. Only a plain
   * conversation can end.
   */
  readonly isEnded: boolean;
  /** For an ended thread: the address of the same users' present devices. `undefined` while one of them has none. */
  readonly continuesAt: ThreadAddress | undefined;
}
