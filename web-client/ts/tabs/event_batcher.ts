/**
 * One commit of the engine causes several events, and each message between tabs passes through the browser's main process. So this joins
 * the events of one step into one message. The tab then also reads its views once for all of them.
 */
import type { SendMessage, TabMessage } from "./protocol.js";

/** A message that has this many events takes no further ones. */
const EVENTS_MAX = 64;

/** Sends the owner's messages to one tab. */
export class EventBatcher {
  readonly #post: SendMessage;
  /** By the number of their watch. */
  readonly #waiting = new Map<number, TabMessage & { kind: "events" }>();

  constructor(post: SendMessage) {
    this.#post = post;
  }

  /** Events wait for the next microtask. Any other message leaves at once, behind them. */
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

  /** Sends the waiting events now. */
  flush(): void {
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const message of waiting) this.#post(message);
  }
}
