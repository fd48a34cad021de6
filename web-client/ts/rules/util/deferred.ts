import { whenSettled } from "./when_settled.js";

/**
 * A promise together with the functions that settle it. Equivalent to `Promise.withResolvers`, which has only been
 * available since 2024.
 */
export class Deferred<T = void> {
  /** Fulfils the promise. */
  resolve!: (value: T) => void;
  /** Rejects the promise. */
  reject!: (reason: unknown) => void;
  readonly promise = new Promise<T>((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });

  constructor() {
    // Avoid an unhandled rejection if the promise is rejected while nothing is awaiting it.
    void whenSettled(this.promise);
  }
}
