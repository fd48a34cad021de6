/**
 * An agent has one inbox, and several consumers need it: `serve`, the unread counts and the notifications.
 * This class is the only code that reads or acknowledges it.
 *
 * Each consumer has a cursor of its own, so a slow one delays no other.
 */
import type { Endpoint } from "../endpoint.js";
import type { Delivery } from "../../rules/types.js";

/** One consumer's position in the inbox. */
export interface InboxCursor {
  /** The `sequence` after that of the last delivery that the consumer has finished with. */
  readonly position: number;
  /** Yields the unacknowledged deliveries from `position` on. The cursor passes a delivery when the next one is asked for. */
  read(options?: { readonly inPages: boolean }): AsyncIterable<Delivery>;
  /** Passes the delivery at `position`, which the consumer has got in another way. Do not call it during a read. */
  skip(): void;
}

/** Reads and acknowledges an endpoint's inbox for all consumers. */
export class PostReader {
  readonly #endpoint: Endpoint;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Returns a new cursor. A consumer that has stored its position passes that. */
  cursor(position = 0): InboxCursor {
    const endpoint = this.#endpoint;
    return {
      get position() {
        return position;
      },
      async *read(options) {
        for await (const delivery of endpoint.inbox({ ...options, from: position })) {
          yield delivery;
          position = delivery.sequence + 1;
        }
      },
      skip() {
        position += 1;
      },
    };
  }

  /** The cursor of `serve`. The one tab that runs the endpoint keeps it, so that one loop in all tabs gets the messages. */
  exclusiveCursor(options: { takeOver: boolean; signal: AbortSignal }): AsyncIterable<Delivery> {
    return this.#endpoint.messages(options);
  }

  /** Reads a delivery again, with its sender's present standing. Returns `undefined` if it has been acknowledged. */
  async reread({ id, sequence }: Pick<Delivery, "id" | "sequence">): Promise<Delivery | undefined> {
    const { done, value } = await this.#endpoint.inbox({ from: sequence }).next();
    return done || value.id !== id ? undefined : value;
  }

  /** Removes deliveries from the inbox, by their ids. One that is gone already is no failure. */
  acknowledge(ids: string[]): Promise<void> {
    return this.#endpoint.acknowledge(ids);
  }
}
