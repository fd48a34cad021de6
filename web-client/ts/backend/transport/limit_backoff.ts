/** A rate limit refuses a call, and names a delay. This decides for one call whether it waits and tries again, and for how long. */
import { delayAfter } from "./retry.js";

/** How often a call waits before it fails. */
const WAITS_MAX = 10;
/** The longest delay that an endpoint waits out before it is registered. */
const JOINING_DELAY_MS_MAX = 10_000;

/** Who makes the call. */
export type Waiter =
  /** A caller without an agent, such as a `Backend`. */
  | "app"
  /** An endpoint whose agent is not registered yet. Somebody is waiting for `Endpoint.open`. */
  | "joining"
  /** A running endpoint. It would only send the same call again, so its calls wait until it closes. */
  | "running";

export class LimitBackoff {
  #waits = 0;

  /** Takes the delay that the limit names. Returns the milliseconds to wait, or `undefined` if the call should fail. */
  next(delayMs: number, waiter: Waiter): number | undefined {
    if (waiter !== "running" && this.#waits >= WAITS_MAX) return undefined;
    if (waiter === "joining" && delayMs > JOINING_DELAY_MS_MAX) return undefined;
    this.#waits += 1;
    // Calls that were refused together get the same delay, but there will be room for only one. The back-off spreads them.
    return delayMs + delayAfter(this.#waits);
  }
}
