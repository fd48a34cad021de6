/**
 * A gate that rejects new sends during a retirement, because a post stored after the retirement's final check would
 * never be sent. It lives in the tab that runs the engine, through which every tab's sends pass. Does no I/O.
 */
import { ConclaveError } from "../rules/errors.js";

export class RetirementSendGate {
  #retirements = 0;

  /**
   * Checks that a send may proceed.
   *
   * @throws `certification-unavailable` if the gate is closed for a retirement.
   */
  check(): void {
    if (this.#retirements > 0)
      throw new ConclaveError("certification-unavailable", "this device is being retired", { retryable: true });
  }

  /** Closes the gate for a retirement that lasts until `end` resolves. */
  async closeUntil(end: Promise<unknown>): Promise<void> {
    this.#retirements += 1;
    await end;
    this.#retirements -= 1;
  }
}
