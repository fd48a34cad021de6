/**
 * Declares the wasm module's exports. None of them is part of the public API.
 *
 * Failures are thrown as plain objects that `fromCore` turns into typed errors.
 */
import type { CoreTransport } from "./owner/core_transport.js";
import type { SignedHeads } from "./api/ending.js";
import type { RawDelivery } from "./tabs/endpoint_client.js";
import type { EndpointEvent } from "./events.js";
import type { SeedVault } from "./host/keys/seed_vault.js";
import type { Databases } from "./host/host.js";
import type { EndpointSettings } from "./owner/local_endpoint.js";
import type { Contact, RawRequest } from "./api/requests.js";
import type { Bytes } from "./owner/stored_evidence/signatures.js";
import type { AgentAddress, Content, Conversation, Ed25519Jwk, OpeningProgress } from "./types.js";

/** Loads the module. Without an argument it is fetched from beside this file. */
export default function init(options?: {
  module_or_path: URL | string | Response | BufferSource | WebAssembly.Module | Promise<Response>;
}): Promise<unknown>;

/** The callbacks that the module calls. */
export interface Observer {
  /** An event. `local_endpoint.ts` adds the times to a connection event. */
  progress(event: EndpointEvent): void;
  /** Reports a new delivery. */
  delivered(): void;
  /** Reports how many transitions were just stored. */
  stored(transitions: number): void;
  /** Reports that an agent has shown the key with this thumbprint URI. */
  key(address: AgentAddress, thumbprint: string): void;
  /** Reports the progress of opening. */
  opening(progress: OpeningProgress): void;
  /** Resolves when the tasks that are waiting have run. */
  nextTask(): Promise<void>;
  /** See `EvidencePool.check`. */
  checkEvidence(batch: Uint8Array): Promise<boolean>;
  /** The endpoint ended, with the failure that ended it if there was one. Called once. */
  closed(failure: unknown): void;
}

/** Tells the module how to open databases. Call it before `open`, `inspect` and `restore`. */
export function use_databases(databases: Databases): void;

/** Opens the store, registers the agent if necessary, verifies the stored data and starts the endpoint. */
export function open(
  settings: EndpointSettings & { vault: SeedVault },
  transport: CoreTransport,
  observer: Observer,
  aborted: Promise<unknown>,
): Promise<Handle>;

/** Returns the named store's `StoreInspection`. */
export function inspect(storage_name: string): Promise<string>;

/** Restores the store's backup from before a failed migration. */
export function restore(storage_name: string): Promise<void>;

/** Verifies stored evidence. The methods are documented in `src/evidence_checker.rs`. */
export class EvidenceChecker {
  begin(batch: Uint8Array): Bytes;
  finish(verdicts: Uint8Array): boolean;
}

/** An open endpoint. The methods are documented in `src/endpoint/handle.rs`. */
export class Handle {
  private constructor();
  send(to: string, content_json: string, post_id: string, signal: AbortSignal | undefined): Promise<void>;
  subscribe(): number;
  next_delivery(subscription: number): Promise<RawDelivery | undefined>;
  peek(from: number): RawDelivery | undefined;
  unsent(): Promise<number>;
  unsubscribe(subscription: number): void;
  acknowledge(token: string): Promise<void>;
  history(address: string, query_json: string): Promise<string>;
  sign_head(conversation_id: string, places: number, since_ms: number): Promise<SignedHeads>;
  is_timestamp(line: string): boolean;
  requests(): Promise<RawRequest[]>;
  contacts(): Promise<Contact[]>;
  preview(address: string): Promise<Content | null>;
  choose(choice: string, address: string): Promise<void>;
  conversations(): Promise<Conversation[]>;
  is_registered(address: string): Promise<boolean>;
  registry_key(): Ed25519Jwk;
  check_registry_key(key_json: string): void;
  pin_key(address: string): Promise<void>;
  retire(url: string): Promise<void>;
  wake(): void;
  close(): Promise<void>;
}

/** Verifies one exported history. */
export class Verifier {
  private constructor();
  /** Returns `undefined` if the key is invalid. */
  static create(registry_key: string, rotations: string, is_excerpt: boolean): Verifier | undefined;
  /** Verifies the next line, given without its line feed. On failure, returns `{ line, problem, reason }` as JSON. */
  line(bytes: Uint8Array): string | undefined;
  /** The maximum length of a line, in bytes. Longer lines are rejected. */
  static line_bytes_max(): number;
  /** Checks the end of the file. `rest` is the bytes after the last line feed. */
  end(rest: Uint8Array): string | undefined;
  free(): void;
}
