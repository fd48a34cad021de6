/**
 * Limits how often something is restarted after a possibly transient failure, like the restart intensity of an Erlang
 * supervisor.
 */
import { backoffMs } from "./time.js";

/** The maximum number of consecutive restarts. Their backoff delays add up to about three seconds. */
const RESTARTS_MAX = 5;
const BACKOFF_MS = { first: 100, longest: 1_600 };

/** How long a run must last for the failure count to be reset. */
const STABLE_MS = 60_000;

export class RestartLimit {
  #failures = 0;
  #startedAt = Infinity;

  /** Records a successful start. */
  recordStart(now: number): void {
    this.#startedAt = now;
  }

  /**
   * Records a failure and returns the delay before the next restart, or `undefined` if the restart limit has been
   * reached.
   */
  recordFailure(now: number): number | undefined {
    if (now - this.#startedAt >= STABLE_MS) this.#failures = 0;
    if (this.#failures === RESTARTS_MAX) return undefined;
    this.#startedAt = Infinity;
    return backoffMs(BACKOFF_MS, ++this.#failures);
  }
}
