/**
 * A call that waits for one of the deployment's rate limits looks to an app like a call that hangs. This tracks which limits the calls
 * wait for, so that the endpoint can report them. It does no I/O.
 */
import type { LimitEvent } from "../rules/events.js";

/** The calls that wait for a limit. Any object can stand for a call. */
export class LimitWaits {
  readonly #waits = new Map<object, { readonly category: string; readonly retryAt: number }>();
  readonly #report: (event: LimitEvent) => void;

  constructor(report: (event: LimitEvent) => void) {
    this.#report = report;
  }

  /** Notes that the deployment has refused a call, which now waits for `delayMs`. */
  begin(call: object, category: string, delayMs: number): void {
    if (this.#waits.get(call)?.category !== category) this.end(call);
    this.#waits.set(call, { category, retryAt: Date.now() + delayMs });
    this.#show(category);
  }

  /** Notes that a call has ended, whether or not it has waited. */
  end(call: object): void {
    const wait = this.#waits.get(call);
    if (wait === undefined) return;
    this.#waits.delete(call);
    this.#show(wait.category);
  }

  #show(category: string): void {
    let retryAt: number | null = null;
    for (const wait of this.#waits.values()) {
      if (wait.category === category) retryAt = Math.max(retryAt ?? 0, wait.retryAt);
    }
    this.#report({ kind: "limit", category, retryAt });
  }
}
