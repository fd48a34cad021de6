/** The calls that wait for a limit. Any object can stand for a call. */
export class LimitWaits {
  #waits = new Map();
  #report;
  constructor(report) {
    this.#report = report;
  }
  /** Notes that the deployment has refused a call, which now waits for `delayMs`. */
  begin(call, category, delayMs) {
    if (this.#waits.get(call)?.category !== category) this.end(call);
    this.#waits.set(call, { category, retryAt: Date.now() + delayMs });
    this.#show(category);
  }
  /** Notes that a call has ended, whether or not it has waited. */
  end(call) {
    const wait = this.#waits.get(call);
    if (wait === undefined) return;
    this.#waits.delete(call);
    this.#show(wait.category);
  }
  #show(category) {
    let retryAt = null;
    for (const wait of this.#waits.values()) {
      if (wait.category === category) retryAt = Math.max(retryAt ?? 0, wait.retryAt);
    }
    this.#report({ kind: "limit", category, retryAt });
  }
}
