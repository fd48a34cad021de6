/** Receives the wasm module's callbacks, which `src/observer.rs` declares, and passes its events to the tabs. */
import type { StoreChange } from "../api/notes.js";
import type { ConclaveError } from "../errors.js";
import type { EndpointEvent } from "../events.js";
import type { Host } from "../host/host.js";
import { KnownKeys } from "../host/keys/known_keys.js";
import type { Watcher } from "../tabs/endpoint_client.js";
import { LiveState } from "../tabs/live_state.js";
import type { AgentAddress, OpeningProgress, OpenOptions } from "../types.js";
import { Broadcast } from "../util/broadcast.js";
import { Deferred } from "../util/deferred.js";
import { nextTask } from "../util/pause.js";
import { StorageUse } from "./storage_use.js";
import type { Check, CheckerPool } from "./stored_records/pool.js";
/** Keeps the latest event of each subject, and passes every event to the watchers. */
export declare class EventHub {
  #private;
  readonly watchers: Set<Watcher>;
  readonly ended: Deferred<ConclaveError<import("../error_codes.js").ErrorCode> | undefined>;
  readonly live: LiveState;
  readonly storage: StorageUse;
  /** Wakes the requests that wait for a delivery. */
  readonly deliveries: Broadcast<true>;
  readonly keys: KnownKeys;
  readonly nextTask: typeof nextTask;
  readonly startCheckers: () => Promise<boolean>;
  readonly checkRecords: Check;
  readonly opening: (progress: OpeningProgress) => void;
  /** Set by the part that follows the topics with push subscriptions. */
  topicsChanged: () => void;
  constructor(host: Host, store: string, onOpening: OpenOptions["onOpening"], pool: CheckerPool);
  progress(event: EndpointEvent): void;
  online(): void;
  offline(detail: string, retryInMs: number): void;
  retired(): void;
  delivered(): void;
  changed(change: StoreChange): void;
  stored(transitions: number): void;
  key(address: AgentAddress, thumbprint: string): void;
  closed(failure: unknown): void;
}
