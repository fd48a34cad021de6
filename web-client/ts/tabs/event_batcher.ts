/**
 * Batches the events of one engine step into a single message. One commit produces several events, and every message
 * between tabs passes through the browser's main process. Batching also lets the receiving tab refresh its views once
 * for all of the events.
 */
import type { SendMessage, TabMessage } from "./protocol.js";

/** The number of events at which a batch is flushed immediately. */
const EVENTS_MAX = 64;

/** Sends the store owner's messages to one tab, batching events. */
export class EventBatcher {
  readonly #post: SendMessage;
  /** The pending batches, keyed by the number of the `watch` request that they belong to. */
  readonly #waiting = new Map<number, TabMessage & { kind: "events" }>();

  constructor(post: SendMessage) {
    this.#post = post;
  }

  /**
   * Sends a message. Events are buffered until the next microtask. Any other message is sent immediately, after
   * flushing the buffered events.
   */
  send(message: TabMessage): void {
    if (message.kind !== "events") {
      this.flush();
      return this.#post(message);
    }
    if (this.#waiting.size === 0) queueMicrotask(() => this.flush());
    const earlier = this.#waiting.get(message.number);
    const events = [...(earlier?.events ?? []), ...message.events];
    this.#waiting.set(message.number, { ...(earlier ?? message), events });
    if (events.length >= EVENTS_MAX) this.flush();
  }

  /** Sends the buffered events immediately. */
  flush(): void {
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const message of waiting) this.#post(message);
  }
}
