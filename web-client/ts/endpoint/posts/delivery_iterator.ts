/**
 * The async iterator returned by `Endpoint.messages`. An app may break out of its `for await` loop or abort it at any
 * time, so the iterator acquires the agent's only subscription on the first read, and releases it however the loop
 * ends.
 *
 * It yields *deliveries*: messages that are redelivered until the app acknowledges them.
 */
import { whenSettled } from "../../rules/util/when_settled.js";
import type { EndpointClient, DeliverySubscription } from "../../tabs/endpoint_client.js";
import type { AsyncReader } from "../../rules/util/async_reader.js";
import { bindMembers } from "../../rules/util/proxy.js";
import { type Delivery, toDelivery } from "./delivery.js";

/** Options for `Endpoint.messages`. */
export interface MessagesOptions {
  /**
   * Takes over from any other loop that is reading the agent's messages, instead of failing with `already-listening`.
   * Use this in a page, which may be hot reloaded or opened twice.
   *
   * - An older loop in this page ends.
   * - An older loop in another tab or process finishes its current message and pauses. It resumes when this loop ends.
   */
  readonly takeOver?: boolean;
  /** Ends the iteration. */
  readonly signal?: AbortSignal;
}

/**
 * An iterator over deliveries. It yields the backlog in the order in which it was certified locally, then live
 * deliveries, without gaps or duplicates.
 *
 * @internal
 */
export class DeliveryIterator implements AsyncReader<Delivery> {
  readonly #client: EndpointClient;
  readonly #takesOver: boolean;
  #subscription: DeliverySubscription | undefined;
  #ended = false;
  /** The promise of the most recent call to `next`, while it is pending. */
  #reading: Promise<unknown> | undefined;
  readonly #removeAbortListener: () => void;

  constructor(client: EndpointClient, { takeOver, signal }: MessagesOptions = {}) {
    bindMembers(this);
    this.#client = client;
    this.#takesOver = takeOver === true;
    const stop = (): void => void this.return().catch(client.log.failureHandler("unsubscribing"));
    this.#removeAbortListener = () => signal?.removeEventListener("abort", stop);
    if (signal?.aborted === true) this.#ended = true;
    else signal?.addEventListener("abort", stop);
  }

  /** Returns the next delivery. Concurrent calls are serialised, so that the first call receives the first message. */
  next(): Promise<IteratorResult<Delivery, undefined>> {
    const read = (): Promise<IteratorResult<Delivery, undefined>> => this.#read();
    const reading = (this.#reading === undefined ? read() : whenSettled(this.#reading).then(read)).finally(() => {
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
      this.#subscription?.cancel().catch(this.#client.log.failureHandler("unsubscribing"));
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
