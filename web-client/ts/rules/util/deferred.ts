import { settlementOf } from "./settlement.js";

/** A promise with the functions that settle it. `Promise.withResolvers` does the same, but only since 2024. */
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
    // It may be rejected while nobody waits.
    void settlementOf(this.promise);
  }
}
