/**
 * `Endpoint` must work the same whether the engine runs in its own tab or in another. So it uses the engine only through this interface.
 * Arguments, results and events are plain values that `postMessage` can copy.
 */
import type { Log } from "../rules/log/log.js";
import type { Level } from "../rules/log/logger.js";
import type { RawDelivery, Watcher } from "../owner/messages.js";
import type { ConclaveError } from "../rules/errors.js";
import type { ArgumentsOf, Operation, ResultOf } from "../owner/local_endpoint.js";

/** This tab's access to an open endpoint. It rejects with typed errors. */
export interface EndpointClient {
  /** Present if the endpoint was opened with `readOnly`. */
  readonly isReadOnly?: true;
  /** The log of this tab. */
  readonly log: Log;
  /** Resolves when the endpoint has ended, with the failure that ended it if there was one. */
  readonly closed: Promise<ConclaveError | undefined>;
  /** Runs one of the `OPERATIONS` of `owner/local_endpoint.ts`. Rejects with the signal's reason when the signal aborts. */
  call<O extends Operation>(operation: O, args: ArgumentsOf<O>, signal?: AbortSignal): Promise<ResultOf<O>>;
  /** Returns a function that stops watching. The watcher also gets the log lines of `logLevels` from the tab that runs the engine. */
  watch(watcher: Watcher, logLevels?: readonly Level[]): () => void;
  /**
   * The one subscription to deliveries. It is taken at the first read. For `takesOver`, see `MessagesOptions`.
   *
   * @throws {@link ConclaveError} `already-listening`
   */
  subscribe(takesOver: boolean): DeliverySubscription;
  /** Resolves when this tab has released the store. */
  close(): Promise<void>;
}

/** The subscription to *deliveries*: received messages, which come again until the app acknowledges them. */
export interface DeliverySubscription {
  /** The next delivery; `undefined` after `cancel` or when the endpoint was closed. */
  next(): Promise<RawDelivery | undefined>;
  /** Frees the subscription for the next caller. */
  cancel(): Promise<void>;
}
