/**
 * The client behind the endpoint that an app receives through `onReadable`, while the store is still being verified
 * (decision 0085). It serves a few kinds of read through the store owner's `EarlyReadAccess`, and queues all other
 * calls and all events until opening has finished.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { Level } from "../../rules/log/logger.js";
import type { Address } from "../../rules/types.js";
import { Deferred } from "../../rules/util/deferred.js";
import { whenSettled } from "../../rules/util/when_settled.js";
import { History, type HistoryOptions, type HistoryPage, HistorySnapshotCache } from "../history/history.js";
import type { EarlyReadCall, EarlyReadAccess } from "../../owner/early_read_server.js";
import type { ArgumentsOf, Operation, ResultOf } from "../../owner/local_endpoint.js";
import type { EventWatcher } from "../../owner/raw_events.js";
import { EndpointEndReason } from "../../tabs/call_errors.js";
import { CallQueue } from "../../tabs/call_queue.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";

/**
 * The operations that can be served while the store is being verified, because the engine would return the same
 * results.
 */
const EARLY_OPERATIONS: readonly Operation[] = ["arrivals", "listValues", "readValue"];

/**
 * The interface through which views read a store that is still being verified. Available on an endpoint that the app
 * received through `onReadable`.
 */
export interface UnverifiedStore {
  /**
   * The progress of opening. `refused` means that `Endpoint.open` has rejected, and that nothing read earlier may still
   * be shown.
   */
  readonly phase: "checking" | "open" | "refused";
  /**
   * Resolves when the endpoint is open and its `state` is complete. Rejects with the error that caused opening to fail.
   */
  readonly opened: Promise<void>;
  /**
   * The number of posts in each conversation that `history` can read. Conversations with strangers and blocked agents
   * are omitted.
   */
  readonly posts: ReadonlyMap<Address, number>;
  /**
   * Like `Endpoint.history`, but does not support continuations. Resolves with `undefined` if the read has to wait for
   * the engine.
   */
  history(address: Address, options: HistoryOptions): Promise<HistoryPage | undefined>;
}

export class EarlyReadClient implements EndpointClient, UnverifiedStore {
  readonly posts: UnverifiedStore["posts"];
  readonly #opened = new Deferred();
  readonly opened = this.#opened.promise;
  readonly log: EndpointClient["log"];
  readonly closed: EndpointClient["closed"];
  readonly subscribe: EndpointClient["subscribe"];
  readonly close: EndpointClient["close"];
  readonly #client: EndpointClient;
  readonly #offer: EarlyReadAccess;
  /** Resolves when opening has succeeded or failed, after which pending early reads are no longer awaited. */
  readonly #ended = whenSettled(this.opened).then(() => undefined);
  readonly #queuedCalls = new CallQueue();
  /**
   * Callbacks that each deliver a deferred batch of events to its watcher. Events are deferred only between the start
   * of the engine and the end of opening.
   */
  readonly #queuedEvents: (() => void)[] = [];
  #phase: UnverifiedStore["phase"] = "checking";

  /** The caller must call `markOpen` if opening succeeds, or `markFailed` if it fails. */
  constructor(client: EndpointClient, offer: EarlyReadAccess) {
    this.#client = client;
    this.#offer = offer;
    this.posts = new Map(offer.posts);
    this.log = client.log;
    this.subscribe = (takesOver) => client.subscribe(takesOver);
    this.close = () => client.close();
    this.closed = this.opened.then(
      () => client.closed,
      (error: ConclaveError) => (error.code === "closed" ? undefined : error),
    );
  }

  get phase(): UnverifiedStore["phase"] {
    return this.#phase;
  }

  /**
   * Marks the endpoint as open, and releases the queued calls and events. The events tell the watchers, synchronously,
   * the endpoint's state and that they must reload everything.
   */
  markOpen(): void {
    this.#phase = "open";
    this.#queuedCalls.connect({
      call: (...call) => this.#client.call(...(call as Parameters<EndpointClient["call"]>)),
    });
    for (const passOn of this.#queuedEvents.splice(0)) passOn();
    this.#opened.resolve();
  }

  /**
   * Marks opening as failed, and rejects the queued calls. `thrown` is what `Endpoint.open` rejects with, having
   * already closed the client: either a `ConclaveError` or the abort reason of the app's signal.
   */
  markFailed(thrown: unknown): void {
    const ended = new EndpointEndReason(thrown instanceof ConclaveError ? thrown : undefined);
    this.#phase = "refused";
    this.#queuedCalls.end(ended);
    this.#opened.reject(ended.errorForOpening());
  }

  call<O extends Operation>(operation: O, args: ArgumentsOf<O>, signal?: AbortSignal): Promise<ResultOf<O>> {
    if (this.#phase === "open") return this.#client.call(operation, args, signal);
    const enqueue = () => this.#queuedCalls.call(operation, args, signal);
    const isEarly = this.#phase === "checking" && EARLY_OPERATIONS.includes(operation);
    // Only `undefined` means that the engine must serve the call. `readValue` returns `null` for a missing value.
    const orHold = (response: unknown) => (response === undefined ? enqueue() : response);
    return (isEarly ? this.#read(operation, args).then(orHold) : enqueue()) as Promise<ResultOf<O>>;
  }

  async history(address: Address, options: HistoryOptions): Promise<HistoryPage | undefined> {
    if (this.#phase !== "checking") return undefined;
    const call = async <O extends Operation>(operation: O, args: ArgumentsOf<O>) =>
      ((await this.#read(operation, args)) as ResultOf<O> | undefined) ?? Promise.reject(new Error("no early answer"));
    // Expected: `call` above rejects with "no early answer" if only the engine can serve the read. The caller then
    // receives `undefined`.
    return new History({ call }, new HistorySnapshotCache(), address, options).catch(() => undefined);
  }

  watch(watcher: EventWatcher, logLevels?: readonly Level[]): () => void {
    return this.#client.watch((events) => {
      if (this.#phase === "checking") this.#queuedEvents.push(() => watcher(events));
      else watcher(events);
    }, logLevels);
  }

  #read(operation: Operation, args: unknown): Promise<unknown> {
    return Promise.race([this.#offer.read([operation, args] as EarlyReadCall), this.#ended]);
  }
}
