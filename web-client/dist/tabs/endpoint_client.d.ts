/**
 * The interface between `Endpoint` and the engine, which may run in another tab. Arguments, results and events are plain values
 * that `postMessage` can copy.
 */
import type { StoreChange } from "../api/notes.js";
import type { Standing } from "../api/requests.js";
import type { ConclaveError } from "../errors.js";
import type { EndpointEvent } from "../events.js";
import type { ArgumentsOf, Operation, ResultOf } from "../owner/local_endpoint.js";
import type { BEGIN } from "./live_state.js";
/** A delivery as the store has it. Only the tab that reads the message parses it. */
export type RawDelivery = readonly [
  token: string,
  messageJson: string,
  standing: Standing,
  sequence: string,
  hash: string,
];
/** Receives `BEGIN` and the current state, then every event and every change. */
export type Watcher = (
  events: readonly (
    | EndpointEvent
    | typeof BEGIN
    | {
        readonly kind: "change";
        readonly change: StoreChange;
      }
  )[],
) => void;
/** This tab's access to an open endpoint. It rejects with typed errors. */
export interface EndpointClient {
  /** Resolves when the endpoint has ended, with the failure that ended it if there was one. */
  readonly closed: Promise<ConclaveError | undefined>;
  /** Runs one of the `OPERATIONS` of `owner/local_endpoint.ts`. Rejects with the signal's reason when the signal aborts. */
  request<O extends Operation>(operation: O, args: ArgumentsOf<O>, signal?: AbortSignal): Promise<ResultOf<O>>;
  /** Returns a function that stops watching. */
  watch(watcher: Watcher): () => void;
  /**
   * The one subscription to deliveries. It is taken at the first read. For `takesOver`, see `MessagesOptions`.
   *
   * @throws {@link ListenError} `already-listening`
   */
  subscribe(takesOver: boolean): Subscription;
  /** Resolves when this tab has released the store. */
  close(): Promise<void>;
}
/** The subscription to deliveries. */
export interface Subscription {
  /** The next delivery; `undefined` after `cancel` or when the endpoint was closed. */
  next(): Promise<RawDelivery | undefined>;
  /** Frees the subscription for the next caller. */
  cancel(): Promise<void>;
}
