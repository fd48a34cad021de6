/**
 * Tracks which of the deployment's rate limits are delaying calls, so that the endpoint can report them. To an app, a
 * rate-limited call would otherwise appear to hang. Does no I/O.
 */
import type { LimitEvent } from "../rules/events.js";

/** The calls that are waiting on a rate limit. A call can be identified by any object. */
export class RateLimitWaits {
  readonly #waits = new Map<object, { readonly category: string; readonly retryAt: number }>();
  readonly #report: (event: LimitEvent) => void;

  constructor(report: (event: LimitEvent) => void) {
    this.#report = report;
  }

  /** Records that the deployment has rate-limited `call`, which will be retried after `delayMs`. */
  start(call: object, category: string, delayMs: number): void {
    if (this.#waits.get(call)?.category !== category) this.end(call);
    this.#waits.set(call, { category, retryAt: Date.now() + delayMs });
    this.#reportCategory(category);
  }

  /** Records that `call` has finished, whether or not it was rate-limited. */
  end(call: object): void {
    const wait = this.#waits.get(call);
    if (wait === undefined) return;
    this.#waits.delete(call);
    this.#reportCategory(wait.category);
  }

  #reportCategory(category: string): void {
    let retryAt: number | null = null;
    for (const wait of this.#waits.values()) {
      if (wait.category === category) retryAt = Math.max(retryAt ?? 0, wait.retryAt);
    }
    this.#report({ kind: "limit", category, retryAt });
  }
}
