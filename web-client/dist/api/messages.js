import { bindMembers } from "../util/proxy.js";
import { handedOut } from "./handed_out.js";
/**
 * Iterates deliveries: the backlog in the order it was certified here, then live ones, without gap or repetition.
 *
 * @internal
 */
export class Messages {
  #client;
  #takesOver;
  #subscription;
  #ended = false;
  /** The latest call of `next`, until it settles. */
  #reading;
  #removeAbortListener;
  constructor(client, { takeOver, signal } = {}) {
    bindMembers(this);
    this.#client = client;
    this.#takesOver = takeOver === true;
    // Ignore errors: a failed or closed endpoint has no subscription to cancel.
    const stop = () => void this.return().catch(() => undefined);
    this.#removeAbortListener = () => signal?.removeEventListener("abort", stop);
    if (signal?.aborted === true) this.#ended = true;
    else signal?.addEventListener("abort", stop);
  }
  /** Calls that overlap take turns, so that the first call gets the first message. */
  next() {
    const read = () => this.#read();
    const reading = (this.#reading?.then(read, read) ?? read()).finally(() => {
      if (this.#reading === reading) this.#reading = undefined;
    });
    this.#reading = reading;
    return reading;
  }
  async #read() {
    if (this.#ended) return { done: true, value: undefined };
    try {
      // Subscribe at the first read, so that an unused iterator does not block other subscribers.
      this.#subscription ??= this.#client.subscribe(this.#takesOver);
      const raw = await this.#subscription.next();
      if (raw === undefined) {
        this.#end();
        return { done: true, value: undefined };
      }
      const delivery = toDelivery(this.#client, raw);
      handedOut(this.#client).set(delivery.message.address, delivery.message.hash);
      return { done: false, value: delivery };
    } catch (thrown) {
      this.#end();
      // Free the subscription, so that a new iterator can continue after the failure.
      this.#subscription?.cancel().catch(() => undefined);
      throw thrown;
    }
  }
  async return() {
    this.#end();
    await this.#subscription?.cancel();
    return { done: true, value: undefined };
  }
  [Symbol.asyncIterator]() {
    return this;
  }
  #end() {
    this.#ended = true;
    this.#removeAbortListener();
  }
}
/** @internal */
export function toDelivery(client, [id, messageJson, standing, sequence, hash]) {
  const acknowledge = () => client.request("acknowledge", [id]);
  const projection = JSON.parse(messageJson);
  const message = { ...projection, hash, author: projection.sender };
  return { id, sequence: Number(sequence), message, standing, acknowledge };
}
