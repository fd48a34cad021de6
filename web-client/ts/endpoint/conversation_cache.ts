/**
 * An agent in a Durable Object can have more conversations than fit into memory. So its engine keeps a conversation in memory only
 * while it has work. The others wait in the store, in a queue by due time.
 *
 * This controls that cache; `src/endpoint/lazy_loading.rs` is the other side.
 */
import type { Address } from "../rules/types.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";

/** @internal */
export class ConversationCache {
  readonly #client: EndpointClient;

  constructor(client: EndpointClient) {
    this.#client = client;
  }

  /** Durably queues the conversation of a topic, in base64url, for loading, unless it has read the envelope with this id. */
  markDue(topic: string, sequenceId: string): Promise<void> {
    return this.#client.call("markDue", [topic, sequenceId]);
  }

  /** Loads a conversation, if there is one at this canonical address. */
  load(address: Address): Promise<void> {
    return this.#client.call("load", [address]);
  }

  /** Loads a conversation, and resolves when it has read all that the backend has now. */
  catchUp(address: Address, signal: AbortSignal): Promise<void> {
    return this.#client.call("catchUp", [address], signal);
  }

  /** A number that changes when all push subscriptions must be made again. Only a sweep makes them; see `step`. */
  round(): Promise<number> {
    return this.#client.call("pushRound", []);
  }

  /**
   * Takes one step of a *sweep*, which renews the push subscriptions and finds envelopes whose webhook was lost, or of a *scrub*, which
   * verifies the store. `after` is a cursor, and empty at first. Returns the next cursor, or `undefined` at the end.
   */
  step(job: "sweep" | "scrub", after: string): Promise<string | undefined> {
    return this.#client.call(job, [after]);
  }

  /** Unloads everything, before the endpoint closes. Returns the earliest due time, in milliseconds since the epoch. */
  async unloadAll(): Promise<number> {
    return (await this.#client.call("unloadAll", [])) ?? Infinity;
  }
}
