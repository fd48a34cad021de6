/**
 * Limits how many orders are attempted at once. New orders go before retries, so that orders whose action keeps hanging
 * delay a new one by at most one attempt.
 */
export class AttemptQueue {
  readonly #limit: number;
  readonly #running = new Set<string>();
  readonly #waiting = { new: new Set<string>(), retry: new Set<string>() };

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Returns whether the order is being attempted, or is waiting for its turn. */
  has(id: string): boolean {
    return this.#running.has(id) || this.#waiting.new.has(id) || this.#waiting.retry.has(id);
  }

  /** Adds an order that is not in the queue, and returns whether its attempt can start now. */
  add(id: string, kind: "new" | "retry"): boolean {
    const canStart = this.#running.size < this.#limit;
    (canStart ? this.#running : this.#waiting[kind]).add(id);
    return canStart;
  }

  /** Removes an order whose attempt has ended, and returns the order that starts in its place, if any. */
  finish(id: string): string | undefined {
    this.#running.delete(id);
    const waiting = this.#waiting.new.size > 0 ? this.#waiting.new : this.#waiting.retry;
    const [next] = waiting;
    if (next === undefined) return undefined;
    waiting.delete(next);
    this.#running.add(next);
    return next;
  }
}
