/**
 * Controls which conversations the engine keeps in memory. An agent in a Durable Object can have more conversations
 * than fit in memory, so its engine keeps a conversation loaded only while there is work to do on it. The rest wait in
 * the store, in a queue ordered by due time.
 *
 * The Rust side is in `src/endpoint/lazy_loading.rs`.
 */
import type { Address } from "../rules/types.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";

/** @internal */
export class ConversationCache {
  readonly #client: EndpointClient;

  constructor(client: EndpointClient) {
    this.#client = client;
  }

  /**
   * Durably queues the conversation on `topic` (base64url) for loading, unless the engine has already read the envelope
   * with this `sequenceId`.
   */
  scheduleLoad(topic: string, sequenceId: string): Promise<void> {
    return this.#client.call("markDue", [topic, sequenceId]);
  }

  /** Loads the conversation at this canonical address into memory, if it exists. */
  load(address: Address): Promise<void> {
    return this.#client.call("load", [address]);
  }

  /** Loads a conversation, and resolves once the engine has read everything that the backend currently has for it. */
  catchUp(address: Address, signal: AbortSignal): Promise<void> {
    return this.#client.call("catchUp", [address], signal);
  }

  /**
   * Returns the current push round, a number that changes whenever all push subscriptions must be recreated. Only a
   * sweep recreates them; see `runMaintenanceStep`.
   */
  pushSubscriptionGeneration(): Promise<number> {
    return this.#client.call("pushRound", []);
  }

  /**
   * Runs one step of a *sweep*, which renews the push subscriptions and finds envelopes whose webhook was lost, or of a
   * *scrub*, which verifies the store. `after` is the cursor from the previous step, or an empty string for the first
   * step. Returns the next cursor, or `undefined` when the job is complete.
   */
  runMaintenanceStep(job: "sweep" | "scrub", after: string): Promise<string | undefined> {
    return this.#client.call(job, [after]);
  }

  /**
   * Unloads all conversations before the endpoint closes. Returns the earliest time at which one is due, in
   * milliseconds since the epoch, or `Infinity` if none is.
   */
  async unloadAll(): Promise<number> {
    return (await this.#client.call("unloadAll", [])) ?? Infinity;
  }
}
