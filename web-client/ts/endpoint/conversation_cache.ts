/** The calls of an endpoint that loads its conversations one by one (decision 0074). Only the agent of an object does. */
import type { Address } from "../rules/types.js";
import type { EndpointClient } from "./tabs/endpoint_client.js";

/** @internal */
export class ConversationCache {
  readonly #client: EndpointClient;

  constructor(client: EndpointClient) {
    this.#client = client;
  }

  /** Stores that a topic, in base64url, has an envelope with this id. Its conversation is loaded in its turn, unless it has read that. */
  markDue(topic: string, sequenceId: string): Promise<void> {
    return this.#client.call("markDue", [topic, sequenceId]);
  }

  /** Loads a conversation, and resolves when it is read to its end. */
  read(address: Address, signal?: AbortSignal): Promise<void> {
    return this.#client.call("read", [address], signal);
  }

  /** A number that changes when all push subscriptions must be made again. Only a sweep does that. */
  round(): Promise<number> {
    return this.#client.call("pushRound", []);
  }

  /** Takes one step of a sweep or a scrub. The first is `after` the empty text. Returns where to go on, or `undefined` at the end. */
  step(job: "sweep" | "scrub", after: string): Promise<string | undefined> {
    return this.#client.call(job, [after]);
  }

  /** Unloads everything, before the endpoint closes. Returns when a conversation is due, in milliseconds since the epoch. */
  async unloadAll(): Promise<number> {
    return (await this.#client.call("unloadAll", [])) ?? Infinity;
  }
}
