/**
 * A sign-out and `Endpoint.settled` also wait for the work that leads up to a post, and must overlook none. So a page and `serve`
 * both write their posts through this class, into the engine's durable outbox. The engine does the rest: it sends,
 * retries and resumes after a crash.
 */
import type { Endpoint } from "../endpoint.js";
import { hasCode } from "../../rules/errors.js";
import type { Address, Content, SentPost } from "../../rules/types.js";

/** Stores posts in the engine's outbox. No method waits for the other members. */
export class PostWriter {
  readonly #endpoint: Endpoint;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Stores a post. It takes no signal, because a post that is stored after its call has rejected would be sent twice. */
  write(to: Address, content: Content): Promise<SentPost> {
    return this.track(this.#endpoint.send(to, content, { until: "stored" }));
  }

  /**
   * Stores a post under `key`. The first writer wins: two tabs that make the same post write different times into it,
   * which `Endpoint.sendOnce` would refuse as a conflict.
   */
  async writeOnce(to: Address, key: string, content: Content, signal: AbortSignal): Promise<void> {
    try {
      await this.track(this.#endpoint.sendOnce(to, key, content, { until: "stored", signal }));
    } catch (thrown) {
      // Expected: the other writer came first.
      if (!hasCode(thrown, "idempotency-conflict")) throw thrown;
    }
  }

  /** Makes `settled`, `close` and a sign-out also wait for the work that leads up to a write. Returns `work`. */
  track<T>(work: Promise<T>): Promise<T> {
    return this.#endpoint.pendingSends.track(work);
  }
}
