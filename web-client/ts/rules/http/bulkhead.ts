import { ConclaveError } from "../errors.js";

/** An amount that the calls in progress share, such as bytes of memory. A call that does not fit is refused, and never queued. */
export class Bulkhead {
  readonly #refusal: string;
  #left: number;

  constructor(total: number, refusal: string) {
    this.#left = total;
    this.#refusal = refusal;
  }

  /**
   * Holds `amount` until `work` ends.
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
