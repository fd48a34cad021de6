/** The package's public data types, such as addresses and posts. Protocol internals appear only in history entries. */
import type { RequestOptions, Standing } from "./api/requests.js";
import type { CONNECTION, Connection } from "./transport/connection.js";
import type { Credential } from "./transport/credential.js";
import type { HttpOptions } from "./transport/http_options.js";
/** `agent:<name>`. */
export type AgentAddress = `agent:${string}`;
/** `group:<name>,<name>,…`. You may leave out your own name. The client always reports all members, sorted. */
export type GroupAddress = `group:${string}`;
/**
 * `user:<id>`: a person with one agent, a *device*, for each browser. The id is any text of 1 to 256 bytes. Threads and approvals
 * take this address; `Endpoint.send` does not.
 */
export type UserAddress = `user:${string}`;
/** Where a post goes, or where it came from. */
export type Address = AgentAddress | GroupAddress;
/**
 * A JSON value. Numbers are finite, strings are well-formed Unicode, and objects are plain. `send` refuses anything else, the
 * key `__proto__`, and numbers from 2^53 to 10^21, whose last digits may be rounded. It does not call `toJSON`.
 * `-0` is sent as `0` (RFC 8785).
 */
export type JsonValue =
  | null
  | boolean
  | number
  | string
  | readonly JsonValue[]
  | {
      readonly [key: string]: JsonValue;
    };
/**
 * `T`, with `never` in each place that is not JSON. TypeScript does not accept an `interface` as a {@link JsonValue}, so
 * functions that send a value check its type with this instead.
 */
export type AsJson<T> = T extends JsonValue
  ? T
  : T extends (...parameters: never) => unknown
    ? never
    : T extends object
      ? {
          readonly [Key in keyof T]: AsJson<T[Key]>;
        }
      : never;
/** One part of a post. `Data` is the type of a data part's value. */
export type ContentPart<Data = JsonValue> =
  | {
      readonly type: "text";
      readonly text: string;
    }
  | {
      readonly type: "data";
      readonly value: Data;
    };
/** A post's content: at least one part, at most 32,768 bytes as canonical JSON. `Data` can be your own interface. */
export type Content<Data = JsonValue> = readonly ContentPart<Data>[];
/** A post, in the same form wherever it comes from: a {@link Message}, a {@link HistoryEntry} or a {@link PostEvent}. */
export interface Post {
  /** The PostIntentHash, which covers the conversation, the author, the id and the content. Name a post by it. */
  readonly hash: string;
  /** The author chooses it, so a dishonest one can show two posts under one id. */
  readonly postId: string;
  readonly author: AgentAddress;
  /** Read it with {@link readContent}, or show it with {@link contentText}. */
  readonly content: Content;
}
/** A post from another member, as it is delivered. `sender` is the specification's name for `author`. */
export type Message = Post & {
  readonly sender: AgentAddress;
} & (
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
   * @throws {@link AcknowledgeError}
   */
  acknowledge(): Promise<void>;
}
/** The result of a successful send. */
export interface SentPost {
  /** The post's id, unique to its author; the same id appears in history and in events. */
  readonly postId: string;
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
  /** Whether the conversation can certify posts now. */
  readonly state: ConversationState;
  /** A human-readable reason why the conversation is unavailable; `null` when it is ready. */
  readonly detail: string | null;
}
/** Whether a conversation can certify posts now. */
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
/** An object with a shareable connection, as returned by `Backend.connect`. */
export interface SharedConnection {
  readonly [CONNECTION]: Connection;
}
/** Selects an endpoint's deployment, by `url` or by a connected `backend`. */
export type DeploymentOptions =
  | (HttpOptions & {
      /** The deployment's address, such as `https://conclave.example`. In a page it may be relative, such as `/conclave`. */
      readonly url: string | URL;
      /**
       * A bearer token, or a function that returns one, if the deployment requires authentication. The function is
       * called before the first call, and again when the token is rejected.
       */
      readonly credential?: Credential;
      readonly backend?: never;
    })
  | {
      /** A connected backend. The endpoint shares its address, credential and statistics. */
      readonly backend: SharedConnection;
      readonly url?: never;
      readonly credential?: never;
      readonly credentials?: never;
      readonly headers?: never;
      readonly fetch?: never;
    };
/** The progress of `Endpoint.open`. The phases occur in this order; unneeded phases are skipped. */
export type OpeningProgress =
  /** Waiting for the store, which another page may still have open. */
  | {
      readonly phase: "waiting-for-store";
    }
  /** Backing up the store and migrating it to this release's layout. */
  | {
      readonly phase: "migrating";
    }
  /** Registering the name. */
  | {
      readonly phase: "registering";
    }
  /** Verifying the store: `done` of `total` certified posts. */
  | {
      readonly phase: "verifying";
      readonly done: number;
      readonly total: number;
    }
  /** The store is open; connecting to the deployment. */
  | {
      readonly phase: "connecting";
    };
/** How to open an endpoint. */
export type OpenOptions = DeploymentOptions & EndpointOptions;
/** The options of `Endpoint.arrive`: those of `Endpoint.open`. The file gives the name, and the default for `url`. */
export type ArriveOptions = Partial<DeploymentOptions> & Omit<EndpointOptions, "name" | "user">;
/** The options of `Endpoint.open`, apart from those that select the deployment. */
export interface EndpointOptions extends RequestOptions {
  /**
   * The agent's name. It is registered at first use and belongs to this store's key from then on.
   *
   * Leave it out in an app with a login. The agent is then a device of the user who is logged in, and the Registry names it.
   */
  readonly name?: string;
  /** Without `name`: the user whom the app expects. Another login is refused, and a device that exists also opens offline. */
  readonly user?: UserAddress | undefined;
  /**
   * With `"ask"`, threads and approvals leave out a user's later devices until `acceptDevice` of `@conclave/client/users` is
   * called. The default is `"accept"`.
   */
  readonly newDevices?: "accept" | "ask";
  /**
   * The Registry's expected key, as an object or as JSON text, or its fingerprint, or its thumbprint URI
   * (`urn:ietf:params:oauth:jwk-thumbprint:sha-256:…`). Any other key is rejected. By default, the first key seen is pinned.
   * This stays the Registry's first key after a rotation.
   */
  readonly registryKey?: string | Ed25519Jwk;
  /**
   * Lets an existing agent use `url` although it was never opened there. The store then remembers the address. Pass it only if you
   * know that the address is the deployment's: any server can claim to be, and could then make calls in the agent's name.
   */
  readonly confirmAddress?: boolean;
  /** The one-time token for this name, or the deployment's shared admission token, if the operator requires one. */
  readonly admissionToken?: string;
  /**
   * In Node, Bun and Deno: the store's file. `~` is the home folder. By default the file is in the user's state folder. Never
   * use a copy of it.
   *
   * With `":memory:"` no file is written. The key then ends with the process, and its name stays taken.
   */
  readonly store?: string | URL;
  /** The store's name, in IndexedDB or in the state folder. By default, the deployment and the agent's name or user select the store. */
  readonly storageName?: string;
  /**
   * Whether the tabs, workers or processes that open the same store share one endpoint. The default is `true`. With
   * `false`, opening a store that is open elsewhere fails with `store-locked`.
   */
  readonly share?: boolean;
  /**
   * Where the endpoint runs. By default a page starts a dedicated worker, to stay responsive. It runs the endpoint itself if
   * the worker cannot start, or if you pass `backend`, `fetch` or `share: false`.
   *
   * - `false`: in the calling page or worker.
   * - `"dedicated"`: a worker for this endpoint. Opening fails if it cannot start.
   * - `"shared"`: one worker for all pages of the origin. Falls back to `"dedicated"` without shared workers, and in
   *   Safari, whose shared workers cannot store the agent's key.
   * - A function that starts your own worker, if your bundler or security policy needs that. The worker must import
   *   `@conclave/client/worker`. It is terminated when the endpoint closes or the page is suspended, and started again on resuming.
   * - Such a worker that already runs. It is never terminated, so it keeps the store from other tabs while its page is frozen or in
   *   the back/forward cache. Prefer the function.
   */
  readonly worker?: false | "shared" | "dedicated" | Worker | SharedWorker | (() => Worker | SharedWorker);
  /** Cancels opening. Has no effect once the endpoint is open. */
  readonly signal?: AbortSignal;
  /** Called with the progress of opening, which takes a while for a long history. */
  readonly onOpening?: (progress: OpeningProgress) => void;
  /**
   * Where the wasm module is, when the bundler does not keep `conclave_web_client_bg.wasm` beside this module. Outside a
   * browser, a string may be a path.
   */
  readonly wasm?: URL | string | Response | BufferSource | WebAssembly.Module;
}
/** How to send. */
export interface SendOptions {
  /** Stops waiting for the result. A post that is already recorded is still sent, now or after a reload. */
  readonly signal?: AbortSignal;
}
