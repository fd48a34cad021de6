/**
 * Connects this tab to the owner of a store, and runs the endpoint when this tab becomes the owner. Start at `#enter`.
 *
 * The owner is the tab that holds the store's lock. Every tab queues for the lock, so the host picks the next owner
 * as soon as the current one closes or crashes. Tabs then resend their unanswered requests. That is safe: posts carry
 * their id, acknowledgments are idempotent, and the subscription skips repeated deliveries.
 */
import { type ConclaveError } from "../errors.js";
import type { Host } from "../host/host.js";
import type { ArgumentsOf, LocalEndpoint, Operation, ResultOf } from "../owner/local_endpoint.js";
import type { EndpointClient, Subscription, Watcher } from "./endpoint_client.js";
import type { RunningWorker } from "./worker_host.js";
/** How a tab joins a store. */
export interface TabOptions {
  readonly host: Host;
  /** The store's name. */
  readonly store: string;
  readonly agent: AgentIdentity;
  /** Whether other tabs may attach to this one, and this one to others. */
  readonly isShared: boolean;
  /** Runs the endpoint in this context. Called with the store's lock held. */
  readonly run: (signal: AbortSignal) => Promise<LocalEndpoint>;
  /** Starts a worker that queues for the lock in place of this context. Gives `undefined` if no worker can run. */
  readonly startWorker?: ((signal: AbortSignal) => Promise<RunningWorker | undefined>) | undefined;
}
/** The settings that all tabs of a store must agree on. */
export interface AgentIdentity {
  readonly name: string;
  /** The fingerprint of the Registry's key, where it was given. */
  readonly registryKey?: string | undefined;
}
export declare class TabClient implements EndpointClient {
  #private;
  readonly closed: Promise<ConclaveError<import("../error_codes.js").ErrorCode> | undefined>;
  private constructor();
  /**
   * Becomes the owner or connects to it. If `signal` aborts, releases everything and rejects with the signal's reason.
   *
   * @throws {@link OpenError} or {@link StoreError}.
   */
  static open(options: TabOptions, signal: AbortSignal | undefined): Promise<TabClient>;
  request<O extends Operation>(operation: O, args: ArgumentsOf<O>, signal?: AbortSignal): Promise<ResultOf<O>>;
  subscribe(takesOver: boolean): Subscription;
  watch(watcher: Watcher): () => void;
  close(): Promise<void>;
}
