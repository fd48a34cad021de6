/** A broadcast channel with a bounded queue for each reader. */
import type { AsyncReader } from "./async_reader.js";
import { bindMembers } from "./proxy.js";

/**
 * Sends values to any number of async readers. A reader that falls more than {@link BACKLOG_MAX} values behind loses
 * the oldest.
 */
export class Broadcast<T> {
  readonly #readers = new Set<Reader<T>>();
  readonly #gap: T | undefined;
  #ended = false;

  /** Creates a channel. If `gap` is given, a reader that falls behind receives it in place of the dropped values. */
  constructor(gap?: T) {
    this.#gap = gap;
  }

  /** Closes the channel. Each reader ends once it has consumed its queued values. */
  end(): void {
    this.#ended = true;
    for (const reader of this.#readers) reader.end();
    this.#readers.clear();
  }

  /** Sends a value to every reader. */
  publish(value: T): void {
    for (const reader of this.#readers) reader.push(value);
  }

  /**
   * Creates a reader that yields the `initial` values and then every published value, until its `return` is called or
   * `signal` aborts.
   */
  subscribe(initial: readonly T[], signal: AbortSignal | undefined): AsyncReader<T> {
    const stop = (): void => void reader.return();
    const reader = new Reader<T>(this.#gap, () => {
      signal?.removeEventListener("abort", stop);
      this.#readers.delete(reader);
    });
    if (this.#ended || signal?.aborted === true) reader.end();
    else {
      this.#readers.add(reader);
      for (const value of initial) reader.push(value);
      signal?.addEventListener("abort", stop);
    }
    return reader;
  }
}

/** The maximum number of queued values per reader. */
const BACKLOG_MAX = 1024;

class Reader<T> implements AsyncReader<T> {
  readonly #values: T[] = [];
  readonly #waiting: ((result: IteratorResult<T, undefined>) => void)[] = [];
  readonly #gap: T | undefined;
  readonly #detach: () => void;
  #ended = false;

  constructor(gap: T | undefined, detach: () => void) {
    bindMembers(this);
    this.#gap = gap;
    this.#detach = detach;
  }

  push(value: T): void {
    if (this.#ended) return;
    const waiting = this.#waiting.shift();
    if (waiting !== undefined) {
      waiting({ done: false, value });
      return;
    }
    this.#values.push(value);
    if (this.#values.length <= BACKLOG_MAX) return;
    this.#values.shift();
    if (this.#gap !== undefined) this.#values[0] = this.#gap;
  }

  end(): void {
    this.#ended = true;
    for (const waiting of this.#waiting.splice(0)) waiting({ done: true, value: undefined });
  }

  next(): Promise<IteratorResult<T, undefined>> {
    const value = this.#values.shift();
    if (value !== undefined) return Promise.resolve({ done: false, value });
    if (this.#ended) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.#values.length = 0;
    this.#detach();
    this.end();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
