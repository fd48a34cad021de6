/**
 * A bounded cache of asynchronous reads. Callers with the same key share one read, even while it is in flight. Failed
 * reads are not cached.
 */
export class PromiseCache<Key, Value> {
  readonly #sizeMax: number;
  /** The cached reads, oldest first. */
  readonly #reads = new Map<Key, Promise<Value>>();

  /** Creates a cache that evicts its oldest entry when it has more than `sizeMax` keys. */
  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  /** Returns the cached promise for `key`, calling `read` on a cache miss. */
  get(key: Key, read: () => Promise<Value>): Promise<Value> {
    const cached = this.#reads.get(key);
    if (cached !== undefined) return cached;
    const reading = read();
    this.#reads.set(key, reading);
    if (this.#reads.size > this.#sizeMax) this.#reads.delete(this.#reads.keys().next().value as Key);
    // Expected: if the read fails, its callers receive the error through the returned promise, so this handler only
    // evicts it from the cache.
    reading.catch(() => this.#reads.get(key) === reading && this.#reads.delete(key));
    return reading;
  }

  /** Returns the cached promise for `key`, or `undefined` on a cache miss. */
  peek(key: Key): Promise<Value> | undefined {
    return this.#reads.get(key);
  }

  /** Evicts the keys for which `isStale` returns true, so that the next `get` reads them again. */
  invalidate(isStale: (key: Key) => boolean): void {
    for (const key of this.#reads.keys()) if (isStale(key)) this.#reads.delete(key);
  }
}
