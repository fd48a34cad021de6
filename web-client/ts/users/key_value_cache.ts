/**
 * A read cache over `Endpoint.values`. Checking a post's device needs three stored values, and each read costs a call
 * to another thread and a transaction there. A value stays cached until an event reports that some tab has written it,
 * and that event arrives before the write resolves. Index entries produce no events, so do not read them through this
 * cache.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { Values } from "../endpoint/key_value_store.js";
import { PromiseCache } from "../rules/util/promise_cache.js";

/** The cache's capacity: three values for each member of the largest possible group. */
const VALUES_MAX = 96;

export class ValueCache {
  readonly #values: Values;
  readonly #reads = new PromiseCache<string, unknown>(VALUES_MAX);

  constructor(endpoint: Endpoint) {
    this.#values = endpoint.values;
    const clear = (): void => this.#reads.invalidate(() => true);
    internalsOf(endpoint).events.listen((event) => {
      if (event.kind === "value") this.#reads.invalidate((key) => key === event.key);
      // Clear the cache if writes may have gone unnoticed: either events were missed, or this tab's role changed, since
      // a tab receives no events between one store owner and the next.
      if (event.kind === "missed" || event.kind === "role") clear();
    });
    // Clear the cache when the endpoint closes, so that later reads fail.
    void endpoint.closed.then(clear);
  }

  /**
   * Returns the value stored under `key`, from the cache if possible. The result is shared between callers, so do not
   * mutate it.
   */
  get<T>(key: string): Promise<T | undefined> {
    return this.#reads.get(key, () => this.#values.get(key)) as Promise<T | undefined>;
  }

  /**
   * Like `Values.update`, but guarantees that the next `get` sees the result even if this tab misses the event for its
   * own write. Otherwise a caller that writes whenever it reads a stale value would loop forever.
   */
  async update<T>(key: string, change: (current: T | undefined) => T | undefined): Promise<T | undefined> {
    const written = await this.#values.update(key, change);
    this.#reads.invalidate((one) => one === key);
    return written;
  }

  /** Stores `wanted` under `key`, unless a larger number is already stored. */
  async storeMax(key: string, wanted: number): Promise<void> {
    const change = (before = wanted): number => Math.max(before, wanted);
    const stored = await this.#values.updateFromKnown(key, await this.get<number>(key), change);
    // The write's own event has evicted the entry, so cache the new value.
    await this.#reads.get(key, async () => stored);
  }
}
