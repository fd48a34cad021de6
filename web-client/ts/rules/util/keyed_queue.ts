import { settlementOf } from "./settlement.js";

/** A serial queue for each name, like a keyed mutex: the jobs of one name run in order, and those of different names concurrently. */
export class KeyedQueue<Name> {
  readonly #last = new Map<Name, Promise<unknown>>();
  /** The jobs of `join` that have not begun. */
  readonly #waiting = new Map<Name, Promise<unknown>>();

  /** Runs `job` after the earlier jobs of this name, also if one of them has failed. */
  run<T>(name: Name, job: () => Promise<T>): Promise<T> {
    const result = (this.#last.get(name) ?? Promise.resolve()).then(job);
    const forget = (): void => {
      if (this.#last.get(name) === last) this.#last.delete(name);
    };
    const last = settlementOf(result).then(forget);
    this.#last.set(name, last);
    return result;
  }

  /** Like `run`, for a job that is always the same. If one has not begun yet, the caller shares it. */
  join<T>(name: Name, job: () => Promise<T>): Promise<T> {
    const begin = (): Promise<T> => {
      this.#waiting.delete(name);
      return job();
    };
    const waiting = this.#waiting.get(name) ?? this.run(name, begin);
    this.#waiting.set(name, waiting);
    return waiting as Promise<T>;
  }
}
