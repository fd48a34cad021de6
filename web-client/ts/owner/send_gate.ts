/**
 * A post that is stored after a sign-out's last check would never leave. Every send of every tab passes the tab that runs the engine, so
 * this gate there refuses new ones during a sign-out. It first lets those pass that a tab is preparing, for example by an upload.
 * It does no I/O.
 */
import { ConclaveError } from "../rules/errors.js";

export class SendGate {
  #signOuts = 0;
  #preparingTabs = 0;
  /** It is `closing` while a sign-out waits for a tab. Once it is `closed`, only the end of all sign-outs opens it. */
  #state: "open" | "closing" | "closed" = "open";

  get isWaitingForTab(): boolean {
    return this.#state === "closing";
  }

  /** @throws `certification-unavailable` if a send may not pass. */
  check(): void {
    if (this.#state === "closed")
      throw new ConclaveError("certification-unavailable", "this device is signing out", { retryable: true });
  }

  /** A sign-out runs until `end` resolves. */
  async closeUntil(end: Promise<unknown>): Promise<void> {
    this.#signOuts += 1;
    this.#update();
    await end;
    this.#signOuts -= 1;
    this.#update();
  }

  /** A tab prepares sends until `end` resolves. */
  async delayClosingUntil(end: Promise<unknown>): Promise<void> {
    this.#preparingTabs += 1;
    await end;
    this.#preparingTabs -= 1;
    this.#update();
  }

  #update(): void {
    if (this.#signOuts === 0) this.#state = "open";
    else if (this.#state !== "closed") this.#state = this.#preparingTabs > 0 ? "closing" : "closed";
  }
}
