/**
 * Runs an endpoint in this page or worker: opens the wasm module and passes the tabs' requests to it. Start at `OPERATIONS`.
 */
import type { Login } from "../api/login.js";
import type { Policy } from "../api/requests.js";
import type { Handle } from "../conclave_web_client.js";
import { ConclaveError } from "../errors.js";
import type { Host } from "../host/host.js";
import type { SeedVault } from "../host/keys/seed_vault.js";
import type { RawDelivery, Watcher } from "../tabs/endpoint_client.js";
import type { TabOptions } from "../tabs/tab_client.js";
import type { Connection } from "../transport/connection.js";
import type { OpenOptions } from "../types.js";
import { EventHub } from "./event_hub.js";
import { PushFollower } from "./push/follower.js";
import { type StartThreads } from "./stored_records/pool.js";
/** The checked options of an endpoint. They can be posted to a worker. */
export interface EndpointSettings extends Partial<Login> {
  readonly url: string;
  /** For a device this is `u-new`, until the store has an owner. */
  readonly name: string;
  /** `url` as the store records it. */
  readonly address: string;
  readonly confirmAddress: boolean;
  /** The result of `encodeRegistryKey`. */
  readonly registryKey: string | undefined;
  /** The fingerprint of that key. */
  readonly fingerprint: string | undefined;
  readonly admissionToken: string | undefined;
  readonly store: string;
  readonly isShared: boolean;
  readonly policy: Policy;
  readonly wasm: OpenOptions["wasm"];
}
/** The options that the wasm module reads. */
export interface CoreOptions extends EndpointSettings {
  readonly vault: SeedVault;
}
/** What an operation can use. */
interface Context {
  readonly handle: Handle;
  readonly events: EventHub;
  readonly connection: Connection;
  readonly push: PushFollower;
  readonly host: Host;
  readonly store: string;
  /** Aborts when the agent turns out to be a retired device. */
  readonly retired: AbortSignal;
  /** Aborts when the caller gives up. */
  readonly signal: AbortSignal | undefined;
}
/** Every request that a tab can make. A new method of `Endpoint` needs a line here, and usually a method of `Handle` in Rust. */
declare const OPERATIONS: {
  send: (context: Context, args: [to: string, contentJson: string, postId: string]) => Promise<string>;
  sendOnce: (context: Context, args: [string, string, string, string | undefined]) => Promise<string>;
  findSent: (context: Context, args: [to: string, key: string]) => Promise<import("../index.js").KeyedPost | undefined>;
  peek: (
    context: Context,
    args: [from: number, waits: boolean],
  ) => Promise<RawDelivery | undefined> | RawDelivery | undefined;
  agents: (context: Context, args: [after: string]) => Promise<import("./directory.js").AgentPage>;
  userId: (context: Context, args: [agent: string]) => Promise<string>;
  createUpload: (context: Context, args: [digest: string, length: number]) => Promise<Record<string, string>>;
  drain: (context: Context, args: []) => Promise<void>;
  settled: (context: Context, args: [quietMs: number]) => Promise<void>;
  nudge: (context: Context, args: []) => Promise<void>;
  subscribe: (context: Context, args: []) => number;
  next: (context: Context, args: [subscription: number]) => Promise<RawDelivery | undefined>;
  unsubscribe: (context: Context, args: [subscription: number]) => void;
  acknowledge: (context: Context, args: [id: string]) => Promise<void>;
  readNote: (context: Context, args: [key: string]) => Promise<string>;
  listNotes: (context: Context, args: [prefix: string, after: string]) => Promise<import("./note_rows.js").RawNote[]>;
  writeNote: (
    context: Context,
    args: [key: string, json: string, expected: string],
  ) => Promise<[before: string, after: string]>;
  history: (context: Context, args: [address: string, queryJson: string]) => Promise<string>;
  signHead: (
    context: Context,
    args: [conversationId: string, placesToAsk: number, sinceMs: number],
  ) => Promise<import("../api/ending.js").SignedHeads>;
  timestamp: (context: Context, args: [sha256: string]) => Promise<string>;
  requests: (context: Context, args: []) => Promise<import("../api/requests.js").RawRequest[]>;
  contacts: (context: Context, args: []) => Promise<import("../index.js").Contact[]>;
  preview: (
    context: Context,
    args: [address: string],
  ) => Promise<import("../types.js").Content<import("../types.js").JsonValue> | null>;
  choose: (
    context: Context,
    args: [chosen: "accept" | "admit" | "block" | "know" | "unblock", address: string],
  ) => Promise<void>;
  conversations: (context: Context, args: []) => Promise<import("../types.js").Conversation[]>;
  name: (context: Context, args: []) => string;
  isRegistered: (context: Context, args: [agent: string]) => Promise<boolean>;
  principal: (context: Context, args: [agent: string]) => Promise<string | undefined>;
  registryKey: (context: Context, args: []) => import("../types.js").Ed25519Jwk;
  checkRegistryKey: (context: Context, args: [keyJson: string]) => void;
  admitAddress: (context: Context, args: [address: string, isConfirmed: boolean]) => Promise<void>;
  pushServerKey: (context: Context, args: []) => Promise<Uint8Array<ArrayBufferLike>>;
  choosePush: (context: Context, args: [targetJson: string]) => Promise<void>;
  safetyNumber: (context: Context, args: [own: string, other: string]) => Promise<string>;
  retire: (context: Context, args: [url: string]) => Promise<void>;
  clockOffset: (context: Context, args: []) => number;
  statistics: (context: Context, args: []) => import("../index.js").Statistics;
  clearStatistics: (context: Context, args: []) => void;
  wake: (context: Context, args: []) => void;
};
export type Operation = keyof typeof OPERATIONS;
export type ArgumentsOf<O extends Operation> = Parameters<(typeof OPERATIONS)[O]>[1];
export type ResultOf<O extends Operation> = Awaited<ReturnType<(typeof OPERATIONS)[O]>>;
/** The options of a tab that runs the endpoint itself whenever it owns the store. */
export declare function tabOptions(
  host: Host,
  settings: EndpointSettings,
  connection: Connection,
  onOpening: OpenOptions["onOpening"],
  startThreads?: StartThreads,
): TabOptions;
/** An endpoint that runs in this page or worker. */
export declare class LocalEndpoint {
  #private;
  /** Resolves when the endpoint has ended, with the failure that ended it if there was one. */
  readonly closed: Promise<ConclaveError | undefined>;
  constructor(parts: Omit<Context, "signal">);
  /** Runs a request of any tab. Rejects with a typed error, or with the signal's reason. */
  request(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown>;
  /** Resolves when every request has settled. An endpoint that has ended settles them all. */
  answered(): Promise<unknown>;
  /** Returns a function that stops watching. */
  watch(watcher: Watcher): () => void;
  /** Resolves when the store is closed. */
  close(): Promise<void>;
}
export {};
