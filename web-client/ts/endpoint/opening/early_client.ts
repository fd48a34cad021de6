/**
 * With `onReadable`, an app gets its endpoint while the store is still being checked (decision 0086). This is that endpoint's client. It
 * answers a few reads from the owner's offer. It holds every other call, and every event, until the opening has ended.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { Level } from "../../rules/log/logger.js";
import type { Address } from "../../rules/types.js";
import { Deferred } from "../../rules/util/deferred.js";
import { settlementOf } from "../../rules/util/settlement.js";
import { History, type HistoryOptions, type HistoryPage, Snapshots } from "../history/history.js";
import type { EarlyCall, EarlyOffer } from "../../owner/early_reads.js";
import type { ArgumentsOf, Operation, ResultOf } from "../../owner/local_endpoint.js";
import type { Watcher } from "../../owner/messages.js";
import { Ended } from "../../tabs/call_errors.js";
import { CallQueue } from "../../tabs/call_queue.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";

/** The engine would give the same answers to these. */
const SAME_ANSWERS: readonly Operation[] = ["arrivals", "listValues", "readValue"];

/** What views can use of an endpoint that the app has got through `onReadable`. */
export interface EarlyStore {
  /** It is `refused` if `Endpoint.open` has rejected. Nothing that was read before may be shown then. */
  readonly phase: "checking" | "open" | "refused";
  /** Resolves when the endpoint is open and its `state` is complete. Rejects with the error that has ended the opening. */
  readonly opened: Promise<void>;
  /** The conversations that `history` can read, with their numbers of posts. Those of strangers and blocked agents are missing. */
  readonly posts: ReadonlyMap<Address, number>;
  /** Like `Endpoint.history`, without continuations. Resolves with `undefined` if only the engine can answer. */
  history(address: Address, options: HistoryOptions): Promise<HistoryPage | undefined>;
}

export class EarlyClient implements EndpointClient, EarlyStore {
  readonly posts: EarlyStore["posts"];
  readonly #opened = new Deferred();
  readonly opened = this.#opened.promise;
  readonly log: EndpointClient["log"];
  readonly closed: EndpointClient["closed"];
  readonly subscribe: EndpointClient["subscribe"];
  readonly close: EndpointClient["close"];
  readonly #client: EndpointClient;
  readonly #offer: EarlyOffer;
  /** Resolves when no early read can be expected any more. */
  readonly #ended = settlementOf(this.opened).then(() => undefined);
  readonly #heldCalls = new CallQueue();
  /** Each passes some events to their watcher. They come only between the engine's start and the end of the opening. */
  readonly #heldEvents: (() => void)[] = [];
  #phase: EarlyStore["phase"] = "checking";

  /** The caller must call `pass` or `refuse` when the opening ends. */
  constructor(client: EndpointClient, offer: EarlyOffer) {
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

  get phase(): EarlyStore["phase"] {
    return this.#phase;
  }

  /** The endpoint is open. In this step, the watchers learn its state and that they must read everything again. */
  pass(): void {
    this.#phase = "open";
    this.#heldCalls.connect({ call: (...call) => this.#client.call(...(call as Parameters<EndpointClient["call"]>)) });
    for (const passOn of this.#heldEvents.splice(0)) passOn();
    this.#opened.resolve();
  }

  /** `Endpoint.open` rejects with `thrown`, and has closed the client. Anything but our error is the reason of the app's signal. */
  refuse(thrown: unknown): void {
    const ended = new Ended(thrown instanceof ConclaveError ? thrown : undefined);
    this.#phase = "refused";
    this.#heldCalls.end(ended);
    this.#opened.reject(ended.errorForOpening());
  }

  call<O extends Operation>(operation: O, args: ArgumentsOf<O>, signal?: AbortSignal): Promise<ResultOf<O>> {
    if (this.#phase === "open") return this.#client.call(operation, args, signal);
    const hold = () => this.#heldCalls.call(operation, args, signal);
    const isEarly = this.#phase === "checking" && SAME_ANSWERS.includes(operation);
    return (isEarly ? this.#read(operation, args).then((answer) => answer ?? hold()) : hold()) as Promise<ResultOf<O>>;
  }

  async history(address: Address, options: HistoryOptions): Promise<HistoryPage | undefined> {
    if (this.#phase !== "checking") return undefined;
    const call = async <O extends Operation>(operation: O, args: ArgumentsOf<O>) =>
      ((await this.#read(operation, args)) as ResultOf<O> | undefined) ?? Promise.reject(new Error("no early answer"));
    // Expected: that error.
    return new History({ call }, new Snapshots(), address, options).catch(() => undefined);
  }

  watch(watcher: Watcher, logLevels?: readonly Level[]): () => void {
    return this.#client.watch((events) => {
      if (this.#phase === "checking") this.#heldEvents.push(() => watcher(events));
      else watcher(events);
    }, logLevels);
  }

  #read(operation: Operation, args: unknown): Promise<unknown> {
    return Promise.race([this.#offer.read([operation, args] as EarlyCall), this.#ended]);
  }
}
