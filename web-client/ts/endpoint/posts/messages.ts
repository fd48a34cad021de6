/**
 * An app reads its messages with `for await`, and may leave the loop or abort it at any time. This is that iterator, for
 * `Endpoint.messages`. It takes the agent's one subscription at the first read, and frees it however the loop ends.
 *
 * It yields *deliveries*: messages that come again until the app acknowledges them.
 */
import { ConclaveError } from "../../rules/errors.js";
import { settlementOf } from "../../rules/util/settlement.js";
import type { EndpointClient, DeliverySubscription } from "../../tabs/endpoint_client.js";
import type { RawDelivery } from "../../owner/messages.js";
import type { Delivery, Message } from "../../rules/types.js";
import type { AsyncReader } from "../../rules/util/async_reader.js";
import { bindMembers } from "../../rules/util/proxy.js";

/** How to read messages. */
export interface MessagesOptions {
  /**
   * Makes this loop the agent's reader if there is another, instead of failing with `already-listening`. Pass it in a page, which
   * can be hot reloaded or opened twice.
   *
   * - An older loop in this page ends.
   * - An older loop in another tab or process finishes its message and pauses. It continues when this loop ends.
   */
  readonly takeOver?: boolean;
  /** Ends the iteration. */
  readonly signal?: AbortSignal;
}

/**
 * Iterates deliveries: the backlog in the order it was certified here, then live ones, without gap or repetition.
 *
 * @internal
 */
export class Messages implements AsyncReader<Delivery> {
  readonly #client: EndpointClient;
  readonly #takesOver: boolean;
  #subscription: DeliverySubscription | undefined;
  #ended = false;
  /** The latest call of `next`, until it settles. */
  #reading: Promise<unknown> | undefined;
  readonly #removeAbortListener: () => void;

  constructor(client: EndpointClient, { takeOver, signal }: MessagesOptions = {}) {
    bindMembers(this);
    this.#client = client;
    this.#takesOver = takeOver === true;
    const stop = (): void => void this.return().catch(client.log.onFailure("unsubscribing"));
    this.#removeAbortListener = () => signal?.removeEventListener("abort", stop);
    if (signal?.aborted === true) this.#ended = true;
    else signal?.addEventListener("abort", stop);
  }

  /** Calls that overlap run in order, so that the first call gets the first message. */
  next(): Promise<IteratorResult<Delivery, undefined>> {
    const read = (): Promise<IteratorResult<Delivery, undefined>> => this.#read();
    const reading = (this.#reading === undefined ? read() : settlementOf(this.#reading).then(read)).finally(() => {
      if (this.#reading === reading) this.#reading = undefined;
    });
    this.#reading = reading;
    return reading;
  }

  async #read(): Promise<IteratorResult<Delivery, undefined>> {
    if (this.#ended) return { done: true, value: undefined };
    try {
      // Subscribe at the first read, so that an unused iterator does not block other subscribers.
      this.#subscription ??= this.#client.subscribe(this.#takesOver);
      const raw = await this.#subscription.next();
      if (raw === undefined) {
        this.#end();
        return { done: true, value: undefined };
      }
      return { done: false, value: toDelivery(this.#client, raw) };
    } catch (thrown) {
      this.#end();
      // Free the subscription, so that a new iterator can continue after the failure.
      this.#subscription?.cancel().catch(this.#client.log.onFailure("unsubscribing"));
      throw thrown;
    }
  }

  async return(): Promise<IteratorResult<Delivery, undefined>> {
    this.#end();
    await this.#subscription?.cancel();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #end(): void {
    this.#ended = true;
    this.#removeAbortListener();
  }
}

/** @internal */
export function toDelivery(client: EndpointClient, [id, messageJson, standing, sequence, hash]: RawDelivery): Delivery {
  const acknowledge = async (): Promise<void> => {
    const acknowledged = await client.call("acknowledge", [[id]]);
    if (acknowledged.length === 0) throw new ConclaveError("not-found", "there is no such delivery");
  };
  const projection = JSON.parse(messageJson) as Message;
  const message = { ...projection, hash, author: projection.sender };
  return { id, sequence: Number(sequence), message, standing, acknowledge };
}
