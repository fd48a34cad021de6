/** A bounded cache of reads. Callers with one key share a read, also while it runs. A read that has failed is not kept. */
export class PromiseCache<Key, Value> {
  readonly #sizeMax: number;
  /** The oldest first. */
  readonly #reads = new Map<Key, Promise<Value>>();

  /** Beyond `sizeMax` keys, the oldest is dropped. */
  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  /** Returns the key's read, and calls `read` if it has none. */
  get(key: Key, read: () => Promise<Value>): Promise<Value> {
    const cached = this.#reads.get(key);
    if (cached !== undefined) return cached;
    const reading = read();
    this.#reads.set(key, reading);
    if (this.#reads.size > this.#sizeMax) this.#reads.delete(this.#reads.keys().next().value as Key);
    // Expected: the error that the callers get.
    reading.catch(() => this.#reads.get(key) === reading && this.#reads.delete(key));
    return reading;
  }

  /** The next `get` of these keys reads again. */
  invalidate(isStale: (key: Key) => boolean): void {
    for (const key of this.#reads.keys()) if (isStale(key)) this.#reads.delete(key);
  }
}
