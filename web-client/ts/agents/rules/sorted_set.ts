/**
 * A set whose items are sorted by a numeric key. Items with equal keys stay in the order in which they were set. The
 * scheduler uses it as a priority queue in which any item can be moved or deleted.
 */
export class SortedSet<T> {
  readonly #items: T[] = [];
  readonly #keys = new Map<T, number>();

  get size(): number {
    return this.#items.length;
  }

  get first(): T | undefined {
    return this.#items[0];
  }

  /** The lowest key, or `Infinity` if the set is empty. */
  get firstKey(): number {
    return this.#keys.get(this.#items[0] as T) ?? Infinity;
  }

  /** Returns a sorted copy of the items, so the set can be modified while iterating over them. */
  items(): T[] {
    return [...this.#items];
  }

  /** Inserts `item` with the given key, or moves it if it is already in the set. */
  set(item: T, key: number): void {
    this.delete(item);
    this.#items.splice(this.#countUpTo(key), 0, item);
    this.#keys.set(item, key);
  }

  delete(item: T): void {
    const key = this.#keys.get(item);
    if (key === undefined) return;
    this.#items.splice(this.#items.lastIndexOf(item, this.#countUpTo(key) - 1), 1);
    this.#keys.delete(item);
  }

  #countUpTo(key: number): number {
    let low = 0;
    let high = this.#items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#keys.get(this.#items[middle] as T) as number) > key) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
