/** Knows whether an asker has read its conversations to their end since it was last away. */
import { delay, type Endpoint } from "../../endpoint/index.js";
import { following } from "../../rules/util/abort.js";
import type { Reader } from "./reader.js";

/** Any addressee can keep its conversation busy, and must not hold back the others for longer. */
const WAIT_MS_MAX = 10_000;

export class CatchingUp {
  readonly #endpoint: Endpoint;
  readonly #reader: Reader;
  readonly #closed: AbortSignal;
  /** The latest attempt, until it is over. */
  #running: { readonly over: Promise<void>; readonly stop: AbortController } | undefined;

  constructor(endpoint: Endpoint, reader: Reader, closed: AbortSignal) {
    this.#endpoint = endpoint;
    this.#reader = reader;
    this.#closed = closed;
  }

  get isDone(): boolean {
    return this.#running === undefined;
  }

  /** Resolves when the latest attempt is over or replaced. */
  async wait(): Promise<void> {
    await this.#running?.over;
  }

  /** The asker has started, or is connected again. */
  begin(): void {
    this.#running?.stop.abort();
    const stop = following(this.#closed);
    const over = this.#read(stop.signal)
      // A store that fails also fails the pass that waits here.
      .catch(() => undefined)
      .then(() => {
        stop.abort();
        if (this.#running?.stop === stop) this.#running = undefined;
      });
    this.#running = { over, stop };
  }

  async #read(signal: AbortSignal): Promise<void> {
    await Promise.race([this.#endpoint.settled({ quietMs: 0, signal }), delay(WAIT_MS_MAX, signal)]);
    await this.#reader.catchUp();
  }
}
