/** A value that is kept current while it has a subscriber. */
export interface Live<T> {
  /** Returns the latest snapshot. It is the same object until something in it changes, and so is each of its parts. */
  get(): T;
  /** Calls `listener` after each new snapshot. Returns the function that stops it. */
  subscribe(listener: () => void): () => void;
  /** Reads the store now, and resolves with the snapshot. It needs no subscriber. */
  load(): Promise<T>;
}
