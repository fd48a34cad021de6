/**
 * Decides whether a rate-limited call should wait and retry, and for how long, given the delay that the deployment
 * requested.
 */
import { backoffDelayMs } from "./retry.js";

/**
 * The maximum number of times that a rate-limited call waits before failing. Calls from a running endpoint are exempt.
 */
const WAITS_MAX = 10;
/** The longest rate limit delay that an endpoint waits out while its agent is not yet registered. */
const JOINING_DELAY_MS_MAX = 10_000;

/** The kind of caller, which determines how long a rate-limited call keeps retrying. */
export type CallerKind =
  /** A caller without an agent, such as a `Backend`. */
  | "app"
  /** An endpoint whose agent is not registered yet, so the app is still waiting for `Endpoint.open`. */
  | "joining"
  /** A running endpoint. It would only resend a failed call, so its calls keep waiting until it closes. */
  | "running";

export class RateLimitBackoff {
  #waits = 0;

  /**
   * Returns how many milliseconds to wait before retrying, given the delay that the rate limit requested, or
   * `undefined` if the call should fail.
   */
  nextDelayMs(delayMs: number, callerKind: CallerKind): number | undefined {
    if (callerKind !== "running" && this.#waits >= WAITS_MAX) return undefined;
    if (callerKind === "joining" && delayMs > JOINING_DELAY_MS_MAX) return undefined;
    this.#waits += 1;
    // Calls that were rejected together are given the same delay, after which there is capacity for only one of them.
    // Adding a backoff spreads them out.
    return delayMs + backoffDelayMs(this.#waits);
  }
}
