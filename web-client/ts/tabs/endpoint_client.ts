/**
 * The interface through which `Endpoint` reaches the engine, so that it behaves the same whether the engine runs in
 * this tab or another. Arguments, results and events are plain values that `postMessage` can clone.
 */
import type { Log } from "../rules/log/log.js";
import type { Level } from "../rules/log/logger.js";
import type { RawDelivery, EventWatcher } from "../owner/raw_events.js";
import type { ConclaveError } from "../rules/errors.js";
import type { ViewChange, ViewQuery } from "../conversations/rules/served.js";
import type { OwnerCaller } from "../services/operations.js";

/** This tab's handle to an open endpoint. Its methods reject with typed errors. */
export interface EndpointClient {
  /** Present if the endpoint was opened with `readOnly`. */
  readonly isReadOnly?: true;
  /** This tab's log. */
  readonly log: Log;
  /** Resolves when the endpoint has ended, with the failure that ended it if there was one. */
  readonly closed: Promise<ConclaveError | undefined>;
  /** Runs an operation of `owner/local_endpoint.ts` or `services/operations.ts`. */
  readonly call: OwnerCaller["call"];
  /**
   * Subscribes `watcher` to events, and returns a function that unsubscribes it. The watcher also receives log lines at
   * `logLevels` from the tab that runs the engine.
   */
  watch(watcher: EventWatcher, logLevels?: readonly Level[]): () => void;
  /**
   * Calls `onChange` with a view's state and then with each change to it, until the returned function is called. The
   * watch starts again, with a new result of `getQuery`, after a change of store owner or a lost message.
   */
  watchView(getQuery: () => ViewQuery, onChange: (change: ViewChange) => void): () => void;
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

/** A client that forwards everything to another one. A subclass overrides what it changes. */
export class ClientDecorator implements EndpointClient {
  protected readonly inner: EndpointClient;
  readonly log: Log;
  readonly closed: EndpointClient["closed"];
  readonly call: EndpointClient["call"] = (...call) => this.inner.call(...call);
  readonly watch: EndpointClient["watch"] = (...watch) => this.inner.watch(...watch);
  readonly watchView: EndpointClient["watchView"] = (...watch) => this.inner.watchView(...watch);
  readonly subscribe: EndpointClient["subscribe"] = (takesOver) => this.inner.subscribe(takesOver);
  readonly close: EndpointClient["close"] = () => this.inner.close();

  constructor(inner: EndpointClient) {
    this.inner = inner;
    this.log = inner.log;
    this.closed = inner.closed;
  }
}

/** The subscription to *deliveries*: received messages, which are redelivered until the app acknowledges them. */
export interface DeliverySubscription {
  /** Resolves with the next delivery, or with `undefined` after `cancel` or once the endpoint has closed. */
  next(): Promise<RawDelivery | undefined>;
  /** Releases the subscription so that another caller can acquire it. */
  cancel(): Promise<void>;
}
