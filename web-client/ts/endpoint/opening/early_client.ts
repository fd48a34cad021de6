/**
 * With `onReadable`, an app gets its endpoint while the store is still being checked (decision 0086). This is that endpoint's client. It
 * answers a few reads from the owner's offer, and every other call waits in the tab until the engine runs.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { Level } from "../../rules/log/logger.js";
import type { Address } from "../../rules/types.js";
import { Deferred } from "../../rules/util/deferred.js";
import { History, type HistoryOptions, type HistoryPage, Snapshots } from "../history/history.js";
import type { EarlyCall, EarlyOffer } from "../owner/early_reads.js";
import type { ArgumentsOf, Operation, ResultOf } from "../owner/local_endpoint.js";
import type { Watcher } from "../owner/messages.js";
import type { EarlyStore, EndpointClient } from "../tabs/endpoint_client.js";

/** The engine would give the same answers to these. */
const SAME_ANSWERS: readonly Operation[] = ["arrivals", "listValues", "readValue"];

export class EarlyClient implements EndpointClient, EarlyStore {
  readonly early: EarlyStore = this;
  readonly posts: EarlyStore["posts"];
  readonly #checked = new Deferred<undefined>();
  readonly checked = this.#checked.promise;
  readonly log: EndpointClient["log"];
  readonly closed: EndpointClient["closed"];
  readonly subscribe: EndpointClient["subscribe"];
  readonly close: EndpointClient["close"];
  readonly #client: EndpointClient;
  readonly #offer: EarlyOffer;
  #phase: EarlyStore["phase"] = "checking";

  /** `opening` settles as `Endpoint.open` does. If it rejects, it has closed `client`. */
  constructor(client: EndpointClient, offer: EarlyOffer, opening: Promise<unknown>) {
    this.#client = client;
    this.#offer = offer;
    this.posts = new Map(offer.posts);
    this.log = client.log;
    this.subscribe = (takesOver) => client.subscribe(takesOver);
    this.close = () => client.close();
    this.closed = opening.then(
      () => client.closed,
      (thrown: unknown) => {
        this.#endCheck("refused");
        // The app has cancelled the opening, or has closed the endpoint.
        return thrown instanceof ConclaveError && thrown.code !== "closed" ? thrown : client.closed;
      },
    );
  }

  get phase(): EarlyStore["phase"] {
    return this.#phase;
  }

  call<O extends Operation>(operation: O, args: ArgumentsOf<O>, signal?: AbortSignal): Promise<ResultOf<O>> {
    const askEngine = () => this.#client.call(operation, args, signal);
    if (this.#phase !== "checking" || !SAME_ANSWERS.includes(operation)) return askEngine();
    return this.#read(operation, args).then((answer) => (answer as ResultOf<O> | undefined) ?? askEngine());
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
      // In this step the watcher learns the engine's state, and that it must read everything again.
      if (events[0]?.kind === "begin" && this.#phase === "checking") this.#endCheck("passed");
      watcher(events);
    }, logLevels);
  }

  #read(operation: Operation, args: unknown): Promise<unknown> {
    return Promise.race([this.#offer.read([operation, args] as EarlyCall), this.checked]);
  }

  #endCheck(phase: "passed" | "refused"): void {
    this.#phase = phase;
    this.#checked.resolve(undefined);
  }
}
