/** The package's public data types, such as addresses and posts. Protocol internals appear only in history entries. */

/** `agent:<name>`. */
export type AgentAddress = `agent:${string}`;

/**
 * `group:<name>,<name>,…`. You may leave out your own name. The client always reports all members, sorted.
 *
 * So compare `message.address` only with that full form. A group with one other member, such as `group:bob`, is the same
 * conversation as `agent:bob`. The same members always have the same conversation, so use a data part to tell subjects apart.
 */
export type GroupAddress = `group:${string}`;

/**
 * `user:<id>`: a person with one agent, a *device*, for each browser. The id is any text of 1 to 256 bytes. `addressWith`
 * takes this address; `Endpoint.send` does not.
 */
export type UserAddress = `user:${string}`;

/** Somebody who takes part: a user, or an agent that is no user's device. */
export type Party = UserAddress | AgentAddress;

/** Where a post goes, or where it came from. */
export type Address = AgentAddress | GroupAddress;

/**
 * A JSON value. Numbers are finite, strings are well-formed Unicode, and objects are plain. `send` refuses anything else, the
 * key `__proto__`, and numbers from 2^53 to 10^21, whose last digits may be rounded. It does not call `toJSON`.
 * `-0` is sent as `0` (RFC 8785).
 */
export type JsonValue = null | boolean | number | string | readonly JsonValue[] | { readonly [key: string]: JsonValue };

/**
 * `T`, with `never` in each place that is not JSON. TypeScript does not accept an `interface` as a {@link JsonValue}, so
 * functions that send a value check its type with this instead.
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

/** A post, in the same form wherever it comes from: a {@link Message}, a {@link HistoryEntry} or a {@link PostEvent}. */
export interface Post {
  /** The PostIntentHash, which covers the conversation, the author, the id and the content. Name a post by it. */
  readonly hash: string;
  /** The author chooses it, so a dishonest one can show two posts under one id. */
  readonly postId: string;
  readonly author: AgentAddress;
  /** Read it with `readContent`, or show it with `contentText`. */
  readonly content: Content;
}

/** A post from another member, as it is delivered. `sender` is the conversation specification's name for `author`. */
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

/** A received message. It is delivered again, also after a reload, until you acknowledge it. */
export interface Delivery {
  /** The same each time this message is delivered. Use it to recognize a repetition. */
  readonly id: string;
  /** Rises with each message that this agent receives, across all conversations. */
  readonly sequence: number;
  readonly message: Message;
  /** How this agent regards the sender now. A `blocked` agent's posts still arrive in groups that had begun; you may hide them. */
  readonly standing: Standing;
  /**
   * Marks the message as handled. Safe to repeat.
   *
   * @throws {@link ConclaveError}
   */
  acknowledge(): Promise<void>;
}

/** The result of a successful send. */
export interface SentPost {
  /** The post's id, unique to its author; the same id appears in history and in events. */
  readonly postId: string;
  /** The post's name in contexts, history and events. It is final once the post is stored. */
  readonly hash: string;
}

/** A conversation this agent is a member of. */
export interface Conversation {
  readonly address: Address;
  /** Every member, the local agent included, in canonical order. */
  readonly members: readonly AgentAddress[];
  /** How many posts are certified. */
  readonly posts: number;
  /** How many posts of the local agent are not certified yet. */
  readonly unfinished: number;
  /** A stranger or a blocked agent began it, and this agent has made no choice about this conversation, nor posted there. */
  readonly isFromStranger: boolean;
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

/** A member and the 64-byte Ed25519 signature it gave, in base64url. */
export interface SignerEntry {
  readonly agent: AgentAddress;
  readonly agentId: string;
  readonly signature: string;
}

/** A certified post from this agent's own store. */
export interface HistoryEntry extends Post {
  /** The post's index in the conversation, from 0. */
  readonly position: number;
  readonly conversationId: string;
  readonly membershipHash: string;
  readonly anchorHash: string;
  readonly actionHash: string;
  readonly recordHash: string;
  /** `null` for the first post. */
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
  /** base64url of 32 bytes. */
  readonly x: string;
  /**
   * The keys that followed a Registry's first key, each signed by an earlier one. Absent if the key was never rotated.
   * `verify` checks these signatures, so only `x` must come from a source that you trust.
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

/** How to send. */
export interface SendOptions {
  /**
   * When the call resolves. The default is `"certified"`.
   *
   * With `"stored"`, it resolves when the post is in this agent's store. The post is then sent, also after a crash. That needs no
   * network if the store has the conversation. A first post needs the deployment, and fails with `network-unavailable` without it.
   */
  readonly until?: "stored" | "certified";
  /** Stops waiting for the result. A post that is already recorded is still sent, now or after a reload. */
  readonly signal?: AbortSignal;
}

/**
 * How this agent regards another. An agent is `known` after this agent has posted to a conversation with it, accepted it, or named it
 * in the option `known`.
 */
export type Standing = "known" | "stranger" | "blocked";

/**
 * A conversation that a stranger began, and that this agent has neither accepted nor posted to. If the option `accept` is a function,
 * it is any new conversation that the function has not admitted.
 */
export interface Invitation {
  readonly address: Address;
  /** The agent that asks. Its signature and its card are verified. */
  readonly from: AgentAddress;
  /** Every member, the local agent included, in canonical order. */
  readonly members: readonly AgentAddress[];
  /** `true` if the conversation is not being read. `false` if `accept: "all"` has admitted it. */
  readonly isWaiting: boolean;
  /**
   * Fetches the first post that `from` has proposed. **It is not certified**, and may never be. Its author is not told. Resolves
   * with `null` if no such post can be read now.
   */
  preview(): Promise<Content | null>;
  /**
   * Returns the members that are devices of this user, as the Registry has signed it. It asks the Registry once about each of them,
   * and leaves out those that are retired or suspended. The list is empty if the invitation is gone.
   *
   * @example
   * ```ts
   * const accept = async ({ from, members, devicesOf }: Invitation) =>
   *   members.length === 2 && (await devicesOf("user:ann")).includes(from);
   * ```
   *
   * @throws {@link ConclaveError} `invalid-address` if `user` is no user's address, and `network-unavailable` if the Registry
   * does not answer for 30 seconds.
   */
  devicesOf(user: UserAddress): Promise<readonly AgentAddress[]>;
}

/** A known or blocked agent. */
export interface Contact {
  readonly agent: AgentAddress;
  readonly standing: Exclude<Standing, "stranger">;
  /** The estimated bytes of its posts in the store. A program that `sleeps` counts about 9 KB for a short post. */
  readonly usedBytes: number;
  /** The bytes that its posts may take before they wait for `accept`. */
  readonly quotaBytes: number;
}
