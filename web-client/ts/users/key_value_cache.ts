/**
 * A read cache over the store's values, because checking a post's device needs three of them, and each read costs a
 * transaction. A value stays cached until an event reports that it was written, and that event arrives before the write
 * resolves. Index entries produce no events, so do not read them through this cache.
 */
import type { OwnedStore } from "../store/owned_store.js";
import type { Values } from "../store/key_value_store.js";
import { PromiseCache } from "../rules/util/promise_cache.js";

/** The cache's capacity: three values for each member of the largest possible group. */
const VALUES_MAX = 96;

export class ValueCache {
  readonly #values: Values;
  readonly #reads = new PromiseCache<string, unknown>(VALUES_MAX);

  constructor(store: OwnedStore) {
    this.#values = store.values;
    store.listen((event) => event.kind === "value" && this.#reads.invalidate((key) => key === event.key));
  }

  /**
   * Returns the value stored under `key`, from the cache if possible. The result is shared between callers, so do not
   * mutate it.
   */
  get<T>(key: string): Promise<T | undefined> {
    return this.#reads.get(key, () => this.#values.get(key)) as Promise<T | undefined>;
  }

  /** Stores `wanted` under `key`, unless a larger number is already stored. */
  async storeMax(key: string, wanted: number): Promise<void> {
    const change = (before = wanted): number => Math.max(before, wanted);
    const stored = await this.#values.updateFromKnown(key, await this.get<number>(key), change);
    // The write's own event has evicted the entry, so cache the new value.
    await this.#reads.get(key, async () => stored);
  }
}
