/**
 * A page must follow its endpoint without polling. These are the events that an open endpoint reports: changes of its status, and writes to
 * its store.
 *
 * *Router* is the specification's name for the backend. It gets a new *instance* when it is restored from a backup.
 */
import type { ErrorCode } from "./errors.js";
import type { Address, AgentAddress, ConversationState, Post } from "./types.js";

/**
 * A change, distinguished by `kind`. A status event has the full state of its subject (the connection, the storage, one
 * conversation, one post) and replaces the previous event for it. A new reader gets the current state first. An event about
 * a write to the store only says what to read again.
 */
export type EndpointEvent =
  | ConnectionEvent
  | ConversationEvent
  | KeyChangeEvent
  | LimitEvent
  | PushStateEvent
  | RecoveryEvent
  | RefusalEvent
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
  /** When this state began, in milliseconds since the epoch. */
  readonly since: number;
  /** A human-readable reason for being offline; otherwise `null`. */
  readonly detail: string | null;
  /**
   * The time of the next automatic retry, in milliseconds since the epoch; `null` unless offline, and for a retired device. The endpoint also
   * retries immediately when the browser comes online or the page becomes visible.
   */
  readonly nextAttemptAt: number | null;
  /** Present if the agent is a retired device. It is then offline for good, and its history stays readable. */
  readonly isRetired?: true;
  /** Present if the endpoint was opened with `readOnly`. It is then offline for good. */
  readonly isReadOnly?: true;
  /**
   * Present while the browser's storage has no room for the endpoint's work. It is then offline, and calls fail with `quota-exceeded`.
   * It tries again at `nextAttemptAt`, and goes on by itself.
   */
  readonly isStorageFull?: true;
}

/** A conversation became known, or changed its state. */
export interface ConversationEvent {
  readonly kind: "conversation";
  readonly address: Address;
  readonly state: ConversationState;
  /** A human-readable reason why the conversation is unavailable; `null` when it is ready. */
  readonly detail: string | null;
}

/**
 * A name has shown another key than before. An honest Registry never gives a name a second key, so one of them belongs to an
 * impostor. Warn the user. The event comes before the first message under the new key, and again at every opening.
 */
export interface KeyChangeEvent {
  readonly kind: "key-change";
  readonly address: AgentAddress;
  /** The thumbprint URIs of all keys that this name has shown: at least two. */
  readonly keys: readonly string[];
}

/** The deployment refuses this agent's calls at a rate limit or a budget. The endpoint waits and retries, and loses no post. */
export interface LimitEvent {
  readonly kind: "limit";
  /** The limit's name in `docs/limits.md`, such as `storage` or `transfer`; `unknown` if the deployment names none. */
  readonly category: string;
  /** When the deployment will have room, in milliseconds since the epoch; `null` when no call waits for this limit any more. */
  readonly retryAt: number | null;
}

/** Whether the deployment wakes this agent while it is closed; see `Endpoint.enablePush`. */
export interface PushStateEvent {
  readonly kind: "push";
  /** `failed` lasts until a retry succeeds. After a code that is final, it lasts until the app enables or disables push. */
  readonly state: "on" | "off" | "failed";
  /**
   * Why it has failed; otherwise `null`.
   *
   * - `network-unavailable`: the endpoint tries again.
   * - `target-gone`: a webhook is registered again. An open page subscribes again, if notifications are still allowed.
   * - `resource-exhausted`: the deployment takes no more subscriptions, so some conversations wake nobody.
   * - `unimplemented` and `invalid-argument` are final. An earlier target may still get pushes.
   */
  readonly code: ErrorCode | null;
  /** The same in words for people. */
  readonly detail: string | null;
}

/** The progress of a conversation's recovery, during which it accepts no posts. */
export interface RecoveryEvent {
  readonly kind: "recovery";
  readonly address: Address;
  /** `null` when it has recovered. */
  readonly waits: RecoveryWait | null;
}

/**
 * The current phase of a recovery, and its progress.
 * @inline
 */
export interface RecoveryWait {
  readonly phase: /** Waiting for enough other members to report any history that this agent lacks. */
    | "catch-up"
    /** Waiting for all other members, because one of them may know that this recovery already finished. */
    | "every-member"
    /** Waiting for enough votes to continue under the deployment's new Router instance. */
    | "reanchor"
    /** Waiting for enough members to confirm an interrupted post, which is finished first. */
    | "staged-successor";
  /** How many members have answered or voted, including this agent if it votes. */
  readonly heard: number;
  /** How many answers or votes are required. */
  readonly needed: number;
  /** The members that have not responded. Not all of them may be needed. */
  readonly missing: readonly AgentAddress[];
  /** The number of automatic retries left. */
  readonly retriesLeft: number;
  /** Automatic retries have stopped. Recovery resumes when a member returns, a post is sent, or on reconnect. */
  readonly paused: boolean;
  /** A human-readable reason for the recovery. */
  readonly detail: string;
}

/**
 * This agent refused a forged or invalid message, or dropped a notice that differs from its post, and the history is unchanged. Whoever sent it has the conversation's secret. The
 * event names nobody, because a forger can claim any name. It is not kept in {@link EndpointState}.
 */
export interface RefusalEvent {
  readonly kind: "refusal";
  readonly address: Address;
  /** The backend's id of the envelope, in decimal digits. It is the same for every member. */
  readonly sequenceId: string;
  /** A human-readable reason. */
  readonly detail: string;
}

/** An invitation began or ceased to wait for the option or the method `accept`. One that is admitted at once never waits. */
export interface InvitationEvent {
  readonly kind: "invitation";
  readonly address: Address;
  /** The agent that asks. */
  readonly from: AgentAddress;
  /** Every member, the local agent included, in canonical order. */
  readonly members: readonly AgentAddress[];
  /** `false` when the invitation was accepted, admitted or blocked, or was dropped for a newer one. */
  readonly isWaiting: boolean;
}

/** This agent stopped reading a conversation because a storage quota is used up. `Endpoint.accept` grants another quota. */
export interface QuotaEvent {
  readonly kind: "quota";
  readonly address: Address;
  /** The agent that has no room left; `null` when the conversation is read again. */
  readonly usedUpBy: AgentAddress | null;
}

/** The other side of a {@link QuotaEvent}: a member has stopped reading until its owner grants more room. */
export interface MemberFullEvent {
  readonly kind: "member-full";
  readonly address: Address;
  readonly member: AgentAddress;
  /** `false` when the conversation has certified another post. */
  readonly isFull: boolean;
}

/**
 * The stage that a post has reached. A stage can be skipped. Before `certified`, show the post but do not act on it.
 * @inline
 */
export type PostStage =
  /** Recorded in the author's store. */
  | "recorded"
  /**
   * The backend has its notice, so the members can read it. Its author must still be online to propose it. Another member's post has only
   * its author's word at this stage: it may change, or never be certified.
   */
  | "sent"
  /** Its proposal is on its way to every member, or was received. */
  | "proposed"
  /** Enough members signed it, and this agent stored it. */
  | "stored"
  /** Enough members have confirmed that they stored it. This is the last stage. */
  | "certified";

/**
 * A post's progress, as this agent sees it.
 *
 * Identify a post by its `address`, `author` and `postId`. Its `content` and `hash` are final only when it is certified: a dishonest
 * author can announce one text and propose another. If the author never returns, the post stays in {@link EndpointState.posts}.
 *
 * A retired device can still post. Call {@link app!judgePost judgePost} before you take a post for the word of a user.
 */
export interface PostEvent extends Post {
  readonly kind: "post";
  readonly address: Address;
  readonly stage: PostStage;
  /** The members whose signatures this agent has. */
  readonly signedBy: readonly AgentAddress[];
  /** The members that have confirmed storing the post. */
  readonly storedBy: readonly AgentAddress[];
  /** How many signatures certify the post. */
  readonly signaturesNeeded: number;
  /** How many votes certify its storage. */
  readonly votesNeeded: number;
  /**
   * Whether this agent has proposed the post and the backend has not confirmed its signature yet, which normally takes two round
   * trips. If the agent leaves now, the conversation stops until it returns. Always `false` for another member's post.
   */
  readonly isSigning: boolean;
}

/**
 * The newest posts of a conversation in which this agent has missed many. Their authors have signed them, but the endpoint has not read up
 * to them yet. Show them after all other posts, and **do not act on them**: they are not stored, and posts before them are still missing.
 *
 * A post leaves the preview when the endpoint reaches it.
 */
export interface PreviewEvent {
  readonly kind: "preview";
  readonly address: Address;
  /** At most 12, oldest first, each with the stage `sent`. Empty when the preview has ended. */
  readonly posts: readonly PostEvent[];
}

/** A conversation has stalled or resumed. A stall is reported after half a minute of waiting. */
export interface StallEvent {
  readonly kind: "stall";
  readonly address: Address;
  /** `null` when the conversation has resumed. */
  readonly waits: StallWait | null;
}

/**
 * What a stalled conversation needs. Members cannot be replaced, so the user may want to contact them.
 * @inline
 */
export interface StallWait {
  readonly for: /** Signatures for the next post. */
    | "signatures"
    /** Votes that the post is stored. */
    | "votes"
    /** Answers about the history that this agent has missed. */
    | "answers"
    /** Votes to continue under the deployment's new Router instance. */
    | "reanchor-votes"
    /** The proposal of a post that a member has sent before this agent wrote its own. */
    | "proposal";
  /** The members that have not responded. Not all of them may be needed. */
  readonly missing: readonly AgentAddress[];
  /** Whether this agent has a post queued behind another member's post. */
  readonly behindAnother: boolean;
}

/** Whom a conversation awaits; see `Endpoint.awaited`. */
export interface Wait {
  /**
   * At least one other member. An author who has proposed a post and not signed it is named alone, because nobody else can end that wait.
   * Otherwise, a group of four or more may not need all of them.
   */
  readonly members: readonly AgentAddress[];
  /** What they have not sent. `proposal` is that of any announced post. Among four or more members, the others' posts do not wait for it. */
  readonly for: StallWait["for"];
  /**
   * When the backend got the waiting post, or the conversation's last step if that was later: in milliseconds since the epoch, and up to
   * five seconds early. It is `undefined` if the store has no such time, as during a recovery.
   */
  readonly since: number | undefined;
}

/** This origin's storage use and quota, read from the browser from time to time. */
export interface StorageUseEvent {
  readonly kind: "storage";
  /** Whether the storage is safe from eviction; `null` if unknown. An evicted agent needs a new name. */
  readonly persisted: boolean | null;
  /** The approximate number of bytes used by the whole origin; `null` if unknown. */
  readonly usage: number | null;
  /** The approximate number of bytes that the origin may use; `null` if unknown. */
  readonly quota: number | null;
  /**
   * `high` at 80% of the quota or more. `full` after a rejected write: the operation has failed with `quota-exceeded`. If the write was the
   * engine's, a browser's endpoint pauses ({@link ConnectionEvent.isStorageFull}), and any other ends. Earlier data is safe, and nothing was sent without being stored.
   */
  readonly pressure: "none" | "high" | "full";
}

/** This tab's role among the tabs that share a store. */
export interface RoleEvent {
  readonly kind: "role";
  /**
   * - `owner`: the endpoint runs in this tab.
   * - `attached`: it runs in another tab or worker, which handles this tab's calls.
   * - `waiting`: the owner has gone or is handing over. Calls wait for the next owner.
   */
  readonly role: "owner" | "attached" | "waiting";
}

/** The endpoint's current state: the events that a new reader would get first, as one object. */
export interface EndpointState {
  readonly connection: ConnectionEvent;
  readonly role: RoleEvent["role"];
  /** `undefined` until the browser has answered. */
  readonly storage: StorageUseEvent | undefined;
  /** `undefined` while push is off. */
  readonly push: PushStateEvent | undefined;
  /** The names that have shown more than one key. */
  readonly keyChanges: readonly KeyChangeEvent[];
  /** The deployment's limits that calls wait for. */
  readonly limits: readonly LimitEvent[];
  /** The conversations that are currently unavailable. */
  readonly conversations: readonly ConversationEvent[];
  /** The recovery progress of those conversations. */
  readonly recoveries: readonly RecoveryEvent[];
  /** The invitations that wait for `Endpoint.accept`. */
  readonly invitations: readonly InvitationEvent[];
  /** The conversations that are not read because a quota is used up, here or at another member. */
  readonly quotas: readonly (QuotaEvent | MemberFullEvent)[];
  /** The stalled conversations. */
  readonly stalls: readonly StallEvent[];
  /** The posts that are not certified yet, of this agent and of others, in the order in which this agent met them. */
  readonly posts: readonly PostEvent[];
  /** The newest posts of the conversations that are far behind. */
  readonly previews: readonly PreviewEvent[];
}

/**
 * A write to the store, by any tab. It is not kept in {@link EndpointState}.
 * @inline
 */
export type StoreChange =
  /** The key of `Endpoint.values` was written or deleted. */
  | { readonly kind: "value"; readonly key: string }
  /** Messages were acknowledged. Each of the `ids` is that of a `Delivery`. */
  | { readonly kind: "acknowledgment"; readonly ids: readonly string[] }
  /** An agent was accepted, admitted, blocked or unblocked. */
  | { readonly kind: "contacts" }
  /**
   * This reader may have missed events of any kind: the store has a new owner, or the reader fell more than 1,024 events behind.
   * Read `Endpoint.state` again, and whatever you keep of the store.
   */
  | { readonly kind: "missed" };
