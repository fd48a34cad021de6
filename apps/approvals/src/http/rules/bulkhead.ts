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
   * Reserves `amount` until `work` ends. `work` can reserve `more`, if that leaves `spare`.
   *
   * @throws `resource-exhausted` without calling `work`. So does `reserve`, without reserving anything.
   */
  async run<T>(amount: number, work: (reserve: (more: number, spare: number) => void) => Promise<T>): Promise<T> {
    let held = 0;
    const reserve = (more: number, spare: number): void => {
      if (more + spare > this.#left) throw new ConclaveError("resource-exhausted", this.#refusal, { retryable: true });
      this.#left -= more;
      held += more;
    };
    reserve(amount, 0);
    try {
      return await work(reserve);
    } finally {
      this.#left += held;
    }
  }
}
