/**
 * Shares an agent's single inbox among its consumers: `serve`, the unread counts and the notifications. They read and
 * acknowledge deliveries only through `PostReader`.
 *
 * Each consumer has its own cursor, so a slow consumer does not delay the others.
 */
import type { Endpoint } from "../endpoint.js";
import { internalsOf } from "../internals.js";
import type { Delivery } from "../../rules/types.js";

/** One consumer's position in the inbox. */
export interface InboxCursor {
  /** The `sequence` to read next: one past that of the last delivery that the consumer has finished with. */
  readonly position: number;
  /**
   * Yields the unacknowledged deliveries, starting at `position`. The cursor advances past a delivery only when the
   * next one is requested.
   */
  read(options?: { readonly inPages: boolean }): AsyncIterable<Delivery>;
  /**
   * Advances past the delivery at `position`, which the consumer has received by other means. Must not be called during
   * a read.
   */
  skip(): void;
}

/** Reads and acknowledges an endpoint's inbox for all consumers. */
export class PostReader {
  readonly #endpoint: Endpoint;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Returns a new cursor. Pass `position` to resume from a position that the consumer has persisted. */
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

  /**
   * Returns the cursor that `serve` uses. It is kept by the owning tab, so only one loop across all tabs receives the
   * messages.
   */
  exclusiveCursor(options: { takeOver: boolean; signal: AbortSignal }): AsyncIterable<Delivery> {
    return this.#endpoint.messages(options);
  }

  /**
   * Reads a delivery again, with its sender's current `contactStatus` (known, stranger or blocked). Returns `undefined`
   * if the delivery has been acknowledged.
   */
  async reread({ id, sequence }: Pick<Delivery, "id" | "sequence">): Promise<Delivery | undefined> {
    const { done, value } = await this.#endpoint.inbox({ from: sequence }).next();
    return done || value.id !== id ? undefined : value;
  }

  /** Removes the deliveries with the given ids from the inbox. Deliveries that are already gone are ignored. */
  async acknowledge(ids: string[]): Promise<void> {
    await internalsOf(this.#endpoint).client.call("acknowledge", [ids]);
  }
}
