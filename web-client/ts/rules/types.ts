/** The package's public data types, such as addresses and posts. Protocol internals appear only in history entries. */

/** The address of a single agent: `agent:<name>`. */
export type AgentAddress = `agent:${string}`;

/**
 * The address of a group: `group:<name>,<name>,…`. You may omit your own name, but the client always reports the full,
 * sorted list of members, so compare `message.address` only with that full form.
 *
 * A group with one other member, such as `group:bob`, is the same conversation as `agent:bob`. A given set of members
 * has only one conversation, so use a data part to distinguish subjects.
 */
export type GroupAddress = `group:${string}`;

/**
 * The address of a user: `user:<id>`. A user is a person with one agent, called a *device*, per browser. The id is any
 * text of 1 to 256 bytes. `addressWith` accepts this address, but `Endpoint.send` does not.
 */
export type UserAddress = `user:${string}`;

/** A participant: either a user, or an agent that is not a user's device. */
export type Party = UserAddress | AgentAddress;

/** The address of a conversation: where a post is sent to, or where it came from. */
export type Address = AgentAddress | GroupAddress;

/**
 * A JSON value. Numbers must be finite, strings well-formed Unicode, and objects plain. `send` rejects anything else,
 * as well as the key `__proto__` and numbers from 2^53 to 10^21, whose last digits may have been rounded. It does not
 * call `toJSON`, and it sends `-0` as `0` (RFC 8785).
 */
export type JsonValue = null | boolean | number | string | readonly JsonValue[] | { readonly [key: string]: JsonValue };

/**
 * `T` with every non-JSON part replaced by `never`. TypeScript does not accept an `interface` as a {@link JsonValue},
 * so functions that send a value check it against this type instead.
 */
export type AsJson<T> = T extends JsonValue
  ? T
  : T extends (...parameters: never) => unknown
    ? never
    : T extends object
      ? { readonly [Key in keyof T]: AsJson<T[Key]> }
      : never;

/** One part of a post. `Data` is the type of a data part's value. */
export type ContentPart<Data = JsonValue> =
  { readonly type: "text"; readonly text: string } | { readonly type: "data"; readonly value: Data };

/** A post's content: at least one part, at most 32,768 bytes as canonical JSON. `Data` can be your own interface. */
export type Content<Data = JsonValue> = readonly ContentPart<Data>[];

/** The fields of a post that are common to {@link Message}, {@link HistoryEntry} and {@link PostEvent}. */
export interface Post {
  /** The post's PostIntentHash, which covers the conversation, author, id and content. Use it to identify the post. */
  readonly hash: string;
  /** The id that the author chose for the post. A dishonest author can use the same id for two different posts. */
  readonly postId: string;
  readonly author: AgentAddress;
  /** The post's text and data parts. Parse them with `readContent`, or display them with `contentText`. */
  readonly content: Content;
}

/** A post received from another member. `sender` is the conversation specification's name for `author`. */
export type Message = Post & { readonly sender: AgentAddress } & (
    | {
        readonly kind: "direct";
        /** The address to reply to: the author. */
        readonly address: AgentAddress;
      }
    | {
        readonly kind: "group";
        /** The address to reply to: the group. */
        readonly address: GroupAddress;
        /** Every member, in canonical order. */
        readonly members: readonly AgentAddress[];
      }
  );

/** The result of a successful send. */
export interface SentPost {
  /** The post's id, unique among its author's posts. The same id appears in history and in events. */
  readonly postId: string;
  /** The hash that identifies the post in contexts, history and events. It is final once the post is stored. */
  readonly hash: string;
}

/** A conversation this agent is a member of. */
export interface Conversation {
  readonly address: Address;
  /** Every member, the local agent included, in canonical order. */
  readonly members: readonly AgentAddress[];
  /** The number of certified posts. */
  readonly posts: number;
  /** The number of the local agent's posts that are not yet certified. */
  readonly unfinished: number;
  /**
   * Whether a stranger or a blocked agent started the conversation, and this agent has neither made a decision about it
   * nor posted to it. For a group in which this agent has signed a post, it stays set if that stranger becomes known.
   */
  readonly isFromStranger: boolean;
  /** @internal Set if this is a group's invitation whose sender is blocked, so the endpoint no longer reads it. */
  readonly isDeclined?: true;
  /** Whether the conversation can certify posts now. */
  readonly state: ConversationState;
  /** A human-readable reason why the conversation is unavailable; `null` when it is ready. */
  readonly detail: string | null;
}

/**
 * Whether a conversation can certify posts now.
 * @inline
 */
export type ConversationState = "ready" | "unavailable";

/** A member and its 64-byte Ed25519 signature, encoded as base64url. */
export interface SignerEntry {
  readonly agent: AgentAddress;
  readonly agentId: string;
  readonly signature: string;
}

/** A certified post from this agent's own store. */
export interface HistoryEntry extends Post {
  /** The post's zero-based index in the conversation. */
  readonly position: number;
  readonly conversationId: string;
  readonly membershipHash: string;
  readonly anchorHash: string;
  readonly actionHash: string;
  readonly recordHash: string;
  /** The hash of the preceding record, or `null` for the first post. */
  readonly previousRecordHash: string | null;
  /** The members that signed the post. */
  readonly actionSigners: readonly SignerEntry[];
  /** The members that confirmed storing the post. */
  readonly durabilitySigners: readonly SignerEntry[];
}

/** An Ed25519 public key (RFC 8037). */
export interface Ed25519Jwk {
  readonly kty: "OKP";
  readonly crv: "Ed25519";
  /** The 32-byte public key, encoded as base64url. */
  readonly x: string;
  /**
   * The keys that succeeded a Registry's first key, each signed by an earlier one. Absent if the key has never been
   * rotated. `verify` checks these signatures, so only `x` needs to come from a trusted source.
   */
  readonly rotations?: string;
}

/**
 * The progress of `Endpoint.open`. The phases occur in this order; unneeded phases are skipped.
 * @inline
 */
export type OpeningProgress =
  /** Waiting for the store, which another page may still have open. */
  | { readonly phase: "waiting-for-store" }
  /** Backing up the store and migrating it to this release's layout. */
  | { readonly phase: "migrating" }
  /** Registering the name. */
  | { readonly phase: "registering" }
  /** Verifying the store: `done` of `total` certified posts. */
  | { readonly phase: "verifying"; readonly done: number; readonly total: number }
  /** The store is open; connecting to the deployment. */
  | { readonly phase: "connecting" };

/** Options for sending a post. */
export interface SendOptions {
  /**
   * The stage that the post must reach before the call resolves. The default is `"certified"`.
   *
   * With `"stored"`, the call resolves as soon as the post is in this agent's store, and the post will then be sent
   * even after a crash. This works offline if the store already contains the conversation. A conversation's first post
   * needs the deployment, and fails with `network-unavailable` if it is unreachable.
   */
  readonly until?: "stored" | "certified";
  /**
   * Aborts the wait for the result. A post that has already been recorded is still sent, either now or after a reload.
   */
  readonly signal?: AbortSignal;
}

/**
 * How this agent regards another. An agent becomes `known` once this agent has posted to a conversation with it,
 * accepted it, or listed it in the `known` option.
 */
export type ContactStatus = "known" | "stranger" | "blocked";

/**
 * A conversation that a stranger started, and that this agent has neither accepted nor posted to. If the `accept`
 * option is a function, every new conversation that the function has not admitted is an invitation.
 */
export interface Invitation {
  readonly address: Address;
  /** The agent that sent the invitation. Its signature and agent card have been verified. */
  readonly from: AgentAddress;
  /** Every member, the local agent included, in canonical order. */
  readonly members: readonly AgentAddress[];
  /**
   * Whether the conversation is left unread until it is accepted. `false` if `accept: "all"` has already admitted it.
   */
  readonly isWaiting: boolean;
  /**
   * Fetches the first post that `from` has proposed, without notifying its author. **The post is not certified**, and
   * may never be. Resolves with `null` if no such post is currently readable.
   */
  preview(): Promise<Content | null>;
  /**
   * Returns the members that are devices of `user`, as attested by the Registry's signature. Queries the Registry once
   * for each such device, and omits those that are retired or suspended. The list is empty if the invitation no longer
   * exists.
   *
   * @example
   * ```ts
   * const accept = async ({ from, members, devicesOf }: Invitation) =>
   *   members.length === 2 && (await devicesOf("user:ann")).includes(from);
   * ```
   *
   * @throws {@link ConclaveError} `invalid-address` if `user` is not a user address, and `network-unavailable` if the
   *   Registry does not respond within 30 seconds.
   */
  devicesOf(user: UserAddress): Promise<readonly AgentAddress[]>;
}

/** A known or blocked agent. */
export interface Contact {
  readonly agent: AgentAddress;
  readonly contactStatus: Exclude<ContactStatus, "stranger">;
  /**
   * The estimated storage used by this contact's posts, in bytes. If the endpoint was opened with `sleeps`, posts are
   * counted at their unpacked size, which is about 9 KB for a short post.
   */
  readonly usedBytes: number;
  /**
   * The space that this contact's posts may take up, in bytes, before further posts are held until you call `accept`.
   */
  readonly quotaBytes: number;
}
