import { whenSettled } from "./when_settled.js";

/**
 * A serial queue per name, like a keyed mutex: jobs with the same name run in order, and jobs with different names run
 * concurrently.
 */
export class KeyedQueue<Name> {
  readonly #last = new Map<Name, Promise<unknown>>();
  /** The jobs queued by `runCoalesced` that have not started yet. */
  readonly #waiting = new Map<Name, Promise<unknown>>();

  /** Runs `job` after all earlier jobs with this name have finished, even if some of them failed. */
  run<T>(name: Name, job: () => Promise<T>): Promise<T> {
    const result = (this.#last.get(name) ?? Promise.resolve()).then(job);
    const forget = (): void => {
      if (this.#last.get(name) === last) this.#last.delete(name);
    };
    const last = whenSettled(result).then(forget);
    this.#last.set(name, last);
    return result;
  }

  /**
   * Like `run`, but coalesces identical jobs: if an earlier `runCoalesced` with this name has not started yet, the
   * caller shares its result instead of queuing `job`.
   */
  runCoalesced<T>(name: Name, job: () => Promise<T>): Promise<T> {
    const start = (): Promise<T> => {
      this.#waiting.delete(name);
      return job();
    };
    const waiting = this.#waiting.get(name) ?? this.run(name, start);
    this.#waiting.set(name, waiting);
    return waiting as Promise<T>;
  }
}
