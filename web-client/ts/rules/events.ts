/**
 * The events that an open endpoint emits for status changes and store writes, so that a page does not need to poll.
 *
 * *Router* is the specification's name for the backend. It gets a new *instance* when it is restored from a backup.
 */
import type { ErrorCode } from "./errors.js";
import type { Address, AgentAddress, ConversationState, Post } from "./types.js";

/**
 * An event emitted by an endpoint, distinguished by `kind`. A status event carries the full state of its subject (the
 * connection, the storage, one conversation or one post) and supersedes the previous event for that subject. A new
 * subscriber receives the current state first. An event about a store write only indicates what to re-read.
 */
export type EndpointEvent =
  | ConnectionEvent
  | ConversationEvent
  | KeyChangeEvent
  | LimitEvent
  | PushStateEvent
  | RecoveryEvent
  | RejectionEvent
  | InvitationEvent
  | QuotaEvent
  | MemberFullEvent
  | PostEvent
  | PreviewEvent
  | StallEvent
  | StorageUseEvent
  | RoleEvent
  | StoreChange;

/** The state of the connection to the deployment. */
export interface ConnectionEvent {
  readonly kind: "connection";
  readonly state: "connecting" | "online" | "offline";
  /** When the connection entered this state, in milliseconds since the epoch. */
  readonly since: number;
  /** A human-readable description of why the endpoint is offline, or `null` in the other states. */
  readonly detail: string | null;
  /**
   * The time of the next automatic retry, in milliseconds since the epoch, or `null` if the endpoint is not offline or
   * the device is retired. The endpoint also retries immediately when the browser comes online or the page becomes
   * visible.
   */
  readonly nextAttemptAt: number | null;
  /**
   * Why the endpoint is offline. Absent in the other states. If several reasons apply, this is the first of:
   *
   * - `signed-out`: this device's user is known to be signed out. Views hide their content and reject new posts, as
   *   does a browser's endpoint. It resumes when the same user has signed in again, unless `signOut` has closed it.
   * - `retired`: the agent is a retired device. This is permanent, but its history stays readable.
   * - `read-only`: the endpoint was opened with `readOnly`, so it never connects and learns of no other reason.
   * - `storage-full`: the browser's storage is too full for the endpoint to work, so calls fail with `quota-exceeded`.
   *   It retries at `nextAttemptAt`, and resumes once there is space.
   * - `network`: the deployment is unreachable or has rejected the connection.
   */
  readonly reason?: "signed-out" | "retired" | "read-only" | "storage-full" | "network";
}

/** Reports that the endpoint has learned of a conversation, or that a conversation's state has changed. */
export interface ConversationEvent {
  readonly kind: "conversation";
  readonly address: Address;
  readonly state: ConversationState;
  /** A human-readable reason why the conversation is unavailable; `null` when it is ready. */
  readonly detail: string | null;
}

/**
 * Reports that a name has appeared with a different key than before. An honest Registry never assigns a second key to a
 * name, so one of the keys belongs to an impostor and you should warn the user. The event is emitted before the first
 * message signed with the new key, and again whenever the endpoint opens.
 */
export interface KeyChangeEvent {
  readonly kind: "key-change";
  readonly address: AgentAddress;
  /** The thumbprint URIs of all keys seen for this name. There are at least two. */
  readonly keys: readonly string[];
}

/**
 * Reports that the deployment is rejecting this agent's calls because of a rate limit or a budget. The endpoint waits
 * and retries, so no post is lost.
 */
export interface LimitEvent {
  readonly kind: "limit";
  /**
   * The limit's name in `docs/limits.md`, such as `storage` or `transfer`, or `unknown` if the deployment does not
   * specify one.
   */
  readonly category: string;
  /**
   * When the deployment will accept calls again, in milliseconds since the epoch, or `null` once no call is waiting on
   * this limit.
   */
  readonly retryAt: number | null;
}

/**
 * Reports whether push is enabled, so that the deployment can wake this agent while it is closed. See
 * `Endpoint.enablePush`.
 */
export interface PushStateEvent {
  readonly kind: "push";
  /**
   * The state of push delivery. `failed` lasts until a retry succeeds or, if `code` is final, until the app enables or
   * disables push.
   */
  readonly state: "on" | "off" | "failed";
  /**
   * The reason why push has failed, or `null` if it has not.
   *
   * - `network-unavailable`: the endpoint retries.
   * - `target-gone`: a webhook is re-registered. An open page resubscribes if notifications are still allowed.
   * - `resource-exhausted`: the deployment accepts no more subscriptions, so some conversations trigger no push.
   * - `unimplemented` and `invalid-argument` are final. A previous target may still receive pushes.
   */
  readonly code: ErrorCode | null;
  /** A human-readable reason why push has failed, or `null` if it has not. */
  readonly detail: string | null;
}

/** The progress of a conversation's recovery, during which it accepts no posts. */
export interface RecoveryEvent {
  readonly kind: "recovery";
  readonly address: Address;
  /** What the recovery is waiting for, or `null` once the conversation has recovered. */
  readonly waitingFor: RecoveryProgress | null;
}

/**
 * The current phase of a recovery, and its progress.
 * @inline
 */
export interface RecoveryProgress {
  readonly phase: /** Waiting for enough other members to report any history that this agent lacks. */
    | "catch-up"
    /**
     * Waiting for all other members to respond, because one of them may hold proof that the conversation already
     * recovered from an earlier restore of the deployment.
     */
    | "every-member"
    /**
     * Waiting for enough votes to re-anchor, that is, to continue under the deployment's new Router instance after a
     * restore.
     */
    | "reanchor"
    /** Waiting for enough members to confirm an interrupted post, which must be certified first. */
    | "staged-successor";
  /** The number of members that have responded or voted, including this agent if it votes. */
  readonly responded: number;
  /** The number of responses or votes required. */
  readonly needed: number;
  /** The members that have not responded. Not all of them may be needed. */
  readonly missing: readonly AgentAddress[];
  /** The number of automatic retries left. */
  readonly retriesLeft: number;
  /**
   * Whether automatic retries have stopped. Recovery resumes when a member returns, a post is sent or the endpoint
   * reconnects.
   */
  readonly paused: boolean;
  /** A human-readable reason for the recovery. */
  readonly detail: string;
}

/**
 * Reports that this agent rejected a forged or invalid message, or dropped a post notice (an author's early
 * announcement) that did not match its post. The history is unchanged. The sender holds the conversation's secret, but
 * the event does not identify them, because a forger can claim any name. The event is not kept in
 * {@link EndpointState}.
 */
export interface RejectionEvent {
  readonly kind: "rejection";
  readonly address: Address;
  /** The backend's sequence id for the envelope, as a decimal string. It is the same for every member. */
  readonly sequenceId: string;
  /** A human-readable reason why the message was rejected. */
  readonly detail: string;
}

/**
 * Reports that an invitation has started or stopped waiting for a decision from the `accept` option or the `accept`
 * method. An invitation that is admitted immediately never waits.
 */
export interface InvitationEvent {
  readonly kind: "invitation";
  readonly address: Address;
  /** The agent that sent the invitation. */
  readonly from: AgentAddress;
  /** All members, including the local agent, in canonical order. */
  readonly members: readonly AgentAddress[];
  /**
   * Whether the invitation is still pending. It becomes `false` once the invitation is accepted, admitted or blocked,
   * or is dropped in favour of a newer one.
   */
  readonly isWaiting: boolean;
}

/**
 * Reports that this agent has stopped reading a conversation because a storage quota is exhausted. Call
 * `Endpoint.accept` to grant a further quota.
 */
export interface QuotaEvent {
  readonly kind: "quota";
  readonly address: Address;
  /** The agent whose quota is exhausted, or `null` once reading has resumed. */
  readonly usedUpBy: AgentAddress | null;
}

/**
 * The remote counterpart of a {@link QuotaEvent}: another member has stopped reading the conversation until its user or
 * host application grants more quota.
 */
export interface MemberFullEvent {
  readonly kind: "member-full";
  readonly address: Address;
  readonly member: AgentAddress;
  /** Whether the member is still out of quota. It becomes `false` once the conversation certifies another post. */
  readonly isFull: boolean;
}

/**
 * The stage that a post has reached. Stages can be skipped. You can show a post before it is `certified`, but do not
 * act on it.
 * @inline
 */
export type PostStage =
  /** Recorded in the author's store. */
  | "recorded"
  /**
   * The backend has the post notice (the author's early signed announcement), so members can read the post. The author
   * must still be online to propose it. At this stage only its author vouches for another member's post, which may
   * change or never be certified.
   */
  | "sent"
  /** The post's proposal is being sent to all members, or has been received. */
  | "proposed"
  /** Enough members have signed the post, and this agent has stored it. */
  | "stored"
  /** Enough members have confirmed storing the post. This is the final stage. */
  | "certified";

/**
 * A post's progress, as this agent sees it.
 *
 * Identify a post by its `address`, `author` and `postId`. Its `content` and `hash` are final only once it is
 * certified, because a dishonest author can announce one text and propose another. If the author never returns, the
 * post stays in {@link EndpointState.posts}.
 *
 * A retired device can still post, so call {@link app!checkAuthor checkAuthor} before you attribute a post to a user.
 */
export interface PostEvent extends Post {
  readonly kind: "post";
  readonly address: Address;
  readonly stage: PostStage;
  /** The members whose signatures on the post this agent holds. */
  readonly signedBy: readonly AgentAddress[];
  /**
   * The members that have confirmed storing the post. Until a post is certified, its author is listed only once the
   * backend has that confirmation, and not on its own device while the conversation is recovering.
   */
  readonly storedBy: readonly AgentAddress[];
  /** The number of signatures needed to certify the post. */
  readonly signaturesNeeded: number;
  /** The number of storage confirmations (votes) needed to certify the post. */
  readonly votesNeeded: number;
  /**
   * Whether this agent has proposed the post but the backend has not yet confirmed receiving its signature, which
   * normally takes two round trips. If the agent goes offline now, the conversation stalls until it returns. Always
   * `false` for another member's post.
   */
  readonly isSigning: boolean;
}

/**
 * A preview of the newest posts in a conversation where this agent is far behind. Their authors have signed them, but
 * the endpoint has not caught up to them yet. Show them after all other posts, and **do not act on them**: they are not
 * stored, and earlier posts are still missing.
 *
 * A post is removed from the preview once the endpoint catches up to it.
 */
export interface PreviewEvent {
  readonly kind: "preview";
  readonly address: Address;
  /** Up to 12 previewed posts, oldest first, each at the stage `sent`. Empty once the preview has ended. */
  readonly posts: readonly PostEvent[];
}

/** Reports that a conversation has stalled or resumed. A stall is reported after 30 seconds of waiting. */
export interface StallEvent {
  readonly kind: "stall";
  readonly address: Address;
  /** What the conversation is waiting for, or `null` once it has resumed. */
  readonly waitingFor: StallDetails | null;
}

/**
 * What a stalled conversation is waiting for, and from whom. Members cannot be replaced, so the user may want to
 * contact the missing ones.
 * @inline
 */
export interface StallDetails {
  readonly for: /** Signatures for the next post. */
    | "signatures"
    /** Votes confirming that members have stored the post. */
    | "votes"
    /** Responses to this agent's request for history that it has missed. */
    | "answers"
    /** Votes to re-anchor, that is, to continue under the deployment's new Router instance after a restore. */
    | "reanchor-votes"
    /** The proposal for a post that another member announced before this agent wrote its own. */
    | "proposal";
  /** The members that have not responded. Not all of them may be needed. */
  readonly missing: readonly AgentAddress[];
  /** Whether this agent has a post queued behind another member's post. */
  readonly behindAnother: boolean;
}

/** The members that a conversation is waiting for. See `Endpoint.waitingFor`. */
export interface PendingMembers {
  /**
   * The other members being waited for, of which there is at least one. An author who has proposed a post but not
   * signed it is listed alone, because nobody else can end that wait. Otherwise, a group of four or more may not need
   * all of the listed members.
   */
  readonly members: readonly AgentAddress[];
  /**
   * What the awaited members have yet to send. Unlike in a stall, `proposal` covers any post that has been announced
   * but not yet proposed, even if no local post is queued behind it. In a group of four or more, other members' posts
   * do not wait for that proposal.
   */
  readonly for: StallDetails["for"];
  /**
   * When the wait started, in milliseconds since the epoch: the time at which the backend received the waiting post or,
   * if later, the conversation's latest step. It can be up to five seconds early, and is `undefined` if the store has
   * no such time, as during a recovery.
   */
  readonly since: number | undefined;
}

/** This origin's storage usage and quota, polled periodically from the browser. */
export interface StorageUseEvent {
  readonly kind: "storage";
  /**
   * Whether the storage is safe from eviction, or `null` if unknown. An agent whose store is evicted must register
   * under a new name.
   */
  readonly persisted: boolean | null;
  /** The approximate number of bytes used by the whole origin; `null` if unknown. */
  readonly usage: number | null;
  /** The approximate number of bytes that the origin may use; `null` if unknown. */
  readonly quota: number | null;
  /**
   * How close the storage is to its quota. `high` means 80% or more. `full` means that a write was rejected and its
   * operation failed with `quota-exceeded`. If the engine made that write, an endpoint in a browser pauses
   * (see {@link ConnectionEvent.reason}) and any other endpoint stops. Existing data is safe, and nothing has been
   * sent without being stored.
   */
  readonly pressure: "none" | "high" | "full";
}

/** This tab's role among the tabs that share a store. */
export interface RoleEvent {
  readonly kind: "role";
  /**
   * This tab's current role.
   *
   * - `owner`: this tab owns the store and runs the endpoint.
   * - `attached`: the endpoint runs in another tab or worker, which handles this tab's calls.
   * - `waiting`: the store owner has gone or is handing over. Calls wait for the next owner.
   */
  readonly role: "owner" | "attached" | "waiting";
}

/** The endpoint's current state: the events that a new subscriber would receive first, combined into one object. */
export interface EndpointState {
  readonly connection: ConnectionEvent;
  readonly role: RoleEvent["role"];
  /** The origin's storage usage, or `undefined` until the browser has reported it. */
  readonly storage: StorageUseEvent | undefined;
  /** The state of push delivery, or `undefined` while push is off. */
  readonly push: PushStateEvent | undefined;
  /** The names that have appeared with more than one key. */
  readonly keyChanges: readonly KeyChangeEvent[];
  /** The deployment's limits that are currently delaying calls. */
  readonly limits: readonly LimitEvent[];
  /** The conversations that are currently unavailable. */
  readonly conversations: readonly ConversationEvent[];
  /** The recovery progress of the conversations that are currently unavailable. */
  readonly recoveries: readonly RecoveryEvent[];
  /** The invitations that are waiting for `Endpoint.accept`. */
  readonly invitations: readonly InvitationEvent[];
  /** The conversations that this agent or another member has stopped reading because a quota is exhausted. */
  readonly quotas: readonly (QuotaEvent | MemberFullEvent)[];
  /** The stalled conversations. */
  readonly stalls: readonly StallEvent[];
  /** The uncertified posts of this agent and of other members, in the order in which this agent first saw them. */
  readonly posts: readonly PostEvent[];
  /** Previews of the newest posts in conversations where this agent is far behind. */
  readonly previews: readonly PreviewEvent[];
}

/**
 * Reports a write to the store by any tab. It is not kept in {@link EndpointState}.
 * @inline
 */
export type StoreChange =
  /** The entry with this `key` in `Endpoint.values` was written or deleted. */
  | { readonly kind: "value"; readonly key: string }
  /** Messages were acknowledged. `ids` lists the id of each acknowledged `Delivery`. */
  | { readonly kind: "acknowledgment"; readonly ids: readonly string[] }
  /** An agent was accepted, admitted, blocked or unblocked. */
  | { readonly kind: "contacts" }
  /**
   * This subscriber may have missed events of any kind, because another tab or worker has taken over the store or the
   * subscriber fell more than 1,024 events behind. Re-read `Endpoint.state` and anything that you have cached from the
   * store.
   */
  | { readonly kind: "missed" };
