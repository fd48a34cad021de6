/** Calls that wait in a queue would still fill the object's memory. A bulkhead is a weighted semaphore that refuses a call instead. */
import { ConclaveError } from "@conclave/client";

/** Limits a resource that the calls in progress share, such as bytes of memory. */
export class Bulkhead {
  readonly #refusal: string;
  #left: number;

  constructor(total: number, refusal: string) {
    this.#left = total;
    this.#refusal = refusal;
  }

  /**
   * Reserves `amount` until `work` ends.
   *
   * @throws `resource-exhausted` without calling `work`.
   */
  async run<T>(amount: number, work: () => Promise<T>): Promise<T> {
    if (amount > this.#left) throw new ConclaveError("resource-exhausted", this.#refusal, { retryable: true });
    this.#left -= amount;
    try {
      return await work();
    } finally {
      this.#left += amount;
    }
  }
}
