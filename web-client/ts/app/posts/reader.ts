/**
 * An agent has one inbox, and several consumers need it: `serve`, the unread counts, the notifications, and packages such as
 * `@conclave/approvals`. This class is the only code that reads or acknowledges it.
 *
 * Each consumer has a cursor of its own, so a slow one delays no other. A handler that works through a backlog of chat cannot keep a
 * later post from the consumer that waits for it.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { hasCode } from "../../rules/errors.js";
import type { AgentAddress, Delivery, Message } from "../../rules/types.js";

/** Which deliveries a cursor yields. */
export interface CursorOptions {
  /** Skips the deliveries of other agents, without reading their messages. An empty list skips none. */
  readonly authors?: readonly AgentAddress[];
  /** Waits for new deliveries after the last one. By default the iteration ends there. */
  readonly follow?: boolean;
  /**
   * See `InboxOptions.inPages`.
   *
   * @internal
   */
  readonly inPages?: boolean;
  /** Ends the iteration. */
  readonly signal?: AbortSignal;
}

/** One consumer's position in the inbox. */
export interface InboxCursor {
  /** The `sequence` after that of the last delivery that the consumer has finished with. */
  readonly position: number;
  /** Yields the unacknowledged deliveries from `position` on. The cursor passes a delivery when the next one is asked for. */
  read(options?: CursorOptions): AsyncIterable<Delivery>;
}

/** Reads and acknowledges an endpoint's inbox for all consumers. */
export class PostReader {
  readonly #endpoint: Endpoint;
  /** The consumers that must see a message before `serve` acknowledges it. See `claim`. */
  readonly #claims = new Set<(message: Message) => Promise<unknown>>();

  /** @internal */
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
    };
  }

  /**
   * The cursor of `serve`. The one tab that runs the endpoint keeps it, so that one loop in all tabs gets the messages.
   *
   * @internal
   */
  exclusiveCursor(options: { takeOver: boolean; signal: AbortSignal }): AsyncIterable<Delivery> {
    return this.#endpoint.messages(options);
  }

  /**
   * Reads a delivery again, with its sender's present standing. Returns `undefined` if it has been acknowledged.
   *
   * @internal
   */
  async reread({ id, sequence }: Pick<Delivery, "id" | "sequence">): Promise<Delivery | undefined> {
    const { done, value } = await this.#endpoint.inbox({ from: sequence }).next();
    return done || value.id !== id ? undefined : value;
  }

  /** `serve` may reach a message before another consumer's cursor does. From now on it lets `take` finish before it acknowledges one. */
  claim(take: (message: Message) => Promise<unknown>): void {
    this.#claims.add(take);
  }

  /**
   * Gives a message to the consumers that have a claim.
   *
   * @throws their errors. The message must then stay in the inbox.
   * @internal
   */
  async share(message: Message): Promise<void> {
    for (const take of this.#claims) await take(message);
  }

  /** Removes a delivery from the inbox, unless a consumer in any tab has done so. */
  async acknowledge({ acknowledge }: Pick<Delivery, "acknowledge">): Promise<void> {
    await acknowledge().catch((thrown: unknown) => {
      // Expected: the other consumer came first.
      if (!hasCode(thrown, "not-found")) throw thrown;
    });
  }
}
