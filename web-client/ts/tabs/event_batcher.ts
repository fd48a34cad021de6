/**
 * Batches the events of one engine step, and the changes that they cause in the tab's views, into a single message.
 * Every message between tabs passes through the browser's main process, and lets the receiving page render once.
 */
import type { SendMessage, TabMessage } from "./protocol.js";

/** The number of entries at which a batch is flushed immediately. */
const EVENTS_MAX = 64;

/** Sends the store owner's messages to one tab, batching events. */
export class EventBatcher {
  readonly #post: SendMessage;
  readonly #whenViewsAreCurrent: () => Promise<unknown> | undefined;
  #waiting: (TabMessage & { kind: "events" }) | undefined;

  constructor(post: SendMessage, whenViewsAreCurrent: () => Promise<unknown> | undefined) {
    this.#post = post;
    this.#whenViewsAreCurrent = whenViewsAreCurrent;
  }

  /**
   * Sends a message. Events are buffered until the views have caught up, but not while those wait for the store or the
   * network. Any other message is sent immediately, after flushing the buffered events.
   */
  send(message: TabMessage): void {
    if (message.kind !== "events") {
      this.flush();
      return this.#post(message);
    }
    const earlier = this.#waiting;
    if (earlier === undefined) queueMicrotask(() => this.#flushAfterViews());
    this.#waiting = earlier ? { ...earlier, events: [...earlier.events, ...message.events] } : message;
    if (this.#waiting.events.length >= EVENTS_MAX) this.flush();
  }

  /** Sends the buffered events immediately. */
  flush(): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (waiting !== undefined) this.#post(waiting);
  }

  #flushAfterViews(): void {
    const current = this.#waiting && this.#whenViewsAreCurrent();
    if (current === undefined) return this.flush();
    // A view that is served from the caches catches up in microtasks, before this timer can fire.
    const timer = setTimeout(() => this.flush(), 0);
    void current.then(() => {
      clearTimeout(timer);
      this.flush();
    });
  }
}
