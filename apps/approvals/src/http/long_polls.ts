/** An HTTP call can wait for the end of an approval, and must not poll the store meanwhile. It waits here, until `ended` or a timeout. */
import { Deferred, startTimer } from "@conclave/client/extension";

/** A waiting call needs no endpoint, so the agent can close meanwhile. */
export class LongPolls {
  readonly #waiting = new Set<{ readonly key: string; readonly isEnded: Deferred<boolean> }>();

  has(key: string): boolean {
    return [...this.#waiting].some((wait) => wait.key === key);
  }

  ended(key: string): void {
    for (const wait of this.#waiting) if (wait.key === key) wait.isEnded.resolve(true);
  }

  /** Runs `work` with a promise of whether the approval ends within `waitMs`. It listens first, so `work` cannot miss the end. */
  async during<T>(key: string, waitMs: number, work: (isEnded: Promise<boolean>) => Promise<T>): Promise<T> {
    const wait = { key, isEnded: new Deferred<boolean>() };
    const cancel = startTimer(() => wait.isEnded.resolve(false), waitMs);
    this.#waiting.add(wait);
    try {
      return await work(wait.isEnded.promise);
    } finally {
      cancel();
      this.#waiting.delete(wait);
    }
  }
}
