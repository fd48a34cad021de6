/** Limits how often something is restarted after a failure that may pass, as a supervisor's restart intensity does. */
import { backoffMs } from "./time.js";

/** Together they wait about three seconds. */
const RESTARTS_MAX = 5;
const BACKOFF_MS = { first: 100, longest: 1_600 };

/** After running for this long, the earlier failures no longer count. */
const STABLE_MS = 60_000;

export class RestartLimit {
  #failures = 0;
  #startedAt = Infinity;

  /** Call this when a start has succeeded. */
  started(now: number): void {
    this.#startedAt = now;
  }

  /** Returns the delay before the next start, or `undefined` if there have been too many. */
  failed(now: number): number | undefined {
    if (now - this.#startedAt >= STABLE_MS) this.#failures = 0;
    if (this.#failures === RESTARTS_MAX) return undefined;
    this.#startedAt = Infinity;
    return backoffMs(BACKOFF_MS, ++this.#failures);
  }
}
