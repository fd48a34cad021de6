/**
 * The interface through which `Endpoint` reaches the engine, so that it behaves the same whether the engine runs in
 * this tab or another. Arguments, results and events are plain values that `postMessage` can clone.
 */
import type { Log } from "../rules/log/log.js";
import type { Level } from "../rules/log/logger.js";
import type { RawDelivery, EventWatcher } from "../owner/raw_events.js";
import type { ConclaveError } from "../rules/errors.js";
import type { ArgumentsOf, Operation, ResultOf } from "../owner/local_endpoint.js";

/** This tab's handle to an open endpoint. Its methods reject with typed errors. */
export interface EndpointClient {
  /** Present if the endpoint was opened with `readOnly`. */
  readonly isReadOnly?: true;
  /** This tab's log. */
  readonly log: Log;
  /** Resolves when the endpoint has ended, with the failure that ended it if there was one. */
  readonly closed: Promise<ConclaveError | undefined>;
  /**
   * Runs one of the `OPERATIONS` of `owner/local_endpoint.ts`. Rejects with the signal's reason when the signal aborts.
   */
  call<O extends Operation>(operation: O, args: ArgumentsOf<O>, signal?: AbortSignal): Promise<ResultOf<O>>;
  /**
   * Subscribes `watcher` to events, and returns a function that unsubscribes it. The watcher also receives log lines at
   * `logLevels` from the tab that runs the engine.
   */
  watch(watcher: EventWatcher, logLevels?: readonly Level[]): () => void;
  /**
   * Returns the exclusive subscription to deliveries, which is not acquired until the first read. For `takesOver`, see
   * `MessagesOptions`.
   *
   * @throws {@link ConclaveError} `already-listening`
   */
  subscribe(takesOver: boolean): DeliverySubscription;
  /** Resolves when this tab has released the store. */
  close(): Promise<void>;
}

/** The subscription to *deliveries*: received messages, which are redelivered until the app acknowledges them. */
export interface DeliverySubscription {
  /** Resolves with the next delivery, or with `undefined` after `cancel` or once the endpoint has closed. */
  next(): Promise<RawDelivery | undefined>;
  /** Releases the subscription so that another caller can acquire it. */
  cancel(): Promise<void>;
}
