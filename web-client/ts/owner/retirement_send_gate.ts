/**
 * A gate that rejects new sends during a retirement, because a post stored after the retirement's final check would
 * never be sent. It lives in the tab that runs the engine, through which every tab's sends pass. Before closing, it
 * lets through sends that a tab is already preparing, for example by uploading a file. Does no I/O.
 */
import { ConclaveError } from "../rules/errors.js";

export class RetirementSendGate {
  #retirements = 0;
  #preparingTabs = 0;
  /**
   * The gate's state. It is `closing` while a retirement waits for tabs that are preparing sends. Once `closed`, it
   * only reopens when all retirements have ended.
   */
  #state: "open" | "closing" | "closed" = "open";

  get isWaitingForTab(): boolean {
    return this.#state === "closing";
  }

  /**
   * Checks that a send may proceed.
   *
   * @throws `certification-unavailable` if the gate is closed for a retirement.
   */
  check(): void {
    if (this.#state === "closed")
      throw new ConclaveError("certification-unavailable", "this device is being retired", { retryable: true });
  }

  /** Closes the gate for a retirement that lasts until `end` resolves. */
  async closeUntil(end: Promise<unknown>): Promise<void> {
    this.#retirements += 1;
    this.#update();
    await end;
    this.#retirements -= 1;
    this.#update();
  }

  /** Keeps the gate from closing until `end` resolves, while a tab is preparing sends. */
  async delayClosingUntil(end: Promise<unknown>): Promise<void> {
    this.#preparingTabs += 1;
    await end;
    this.#preparingTabs -= 1;
    this.#update();
  }

  #update(): void {
    if (this.#retirements === 0) this.#state = "open";
    else if (this.#state !== "closed") this.#state = this.#preparingTabs > 0 ? "closing" : "closed";
  }
}
