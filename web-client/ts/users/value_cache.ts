/**
 * Judging a post needs three stored values, and each read is a call to another thread and a transaction there. So this cache keeps a value
 * until an event says that a tab has written it. That event comes before the write resolves. Index entries have no events: do not read them here.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { Values } from "../endpoint/values.js";
import { PromiseCache } from "../rules/util/promise_cache.js";

/** Three values for each member of the largest group. */
const VALUES_MAX = 96;

export class ValueCache {
  readonly #values: Values;
  readonly #reads = new PromiseCache<string, unknown>(VALUES_MAX);

  constructor(endpoint: Endpoint) {
    this.#values = endpoint.values;
    const clear = (): void => this.#reads.invalidate(() => true);
    endpoint.onEvent((event) => {
      if (event.kind === "value") this.#reads.invalidate((key) => key === event.key);
      // Without an owner, the tab gets no events.
      if (event.kind === "missed" || event.kind === "role") clear();
    });
    // A read must fail from then on.
    void endpoint.closed.then(clear);
  }

  /** Callers share the result, so none may change it. */
  get<T>(key: string): Promise<T | undefined> {
    return this.#reads.get(key, () => this.#values.get(key)) as Promise<T | undefined>;
  }

  /**
   * Like `Values.update`, but the next `get` returns the result even if this tab misses the event of its own write. A
   * caller that writes whenever it reads an outdated value would otherwise never stop.
   */
  async update<T>(key: string, change: (current: T | undefined) => T | undefined): Promise<T | undefined> {
    const written = await this.#values.update(key, change);
    this.#reads.invalidate((one) => one === key);
    return written;
  }

  /** Stores a number, unless a larger one is stored. */
  async raise(key: string, wanted: number): Promise<void> {
    const change = (before = wanted): number => Math.max(before, wanted);
    const stored = await this.#values.updateFrom(key, await this.get<number>(key), change);
    // The write's own event has dropped the entry.
    await this.#reads.get(key, async () => stored);
  }
}
