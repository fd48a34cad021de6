/** Applies one timeout and one cooldown to all the Registry lookups that check who is behind a post. */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { hasCode } from "../rules/errors.js";

/** The timeout for a Registry lookup, including any time spent waiting out a rate limit. */
const LOOKUP_TIMEOUT = { ms: 10_000, late: () => new Error("the lookup timed out") };
/**
 * How long after a failed lookup stored answers are served without retrying. This matters because a view checks many
 * posts in quick succession.
 */
const COOLDOWN_MS = 10_000;

/** Runs Registry lookups, and remembers when one last failed. */
export class RegistryLookups {
  readonly #endpoint: Endpoint;
  readonly #closed: AbortSignal;
  #failedAt = -Infinity;

  /** Creates a runner whose lookups are cancelled when `closed` aborts. */
  constructor(endpoint: Endpoint, closed: AbortSignal) {
    this.#endpoint = endpoint;
    this.#closed = closed;
  }

  /** Runs a lookup with the timeout. A failure starts the cooldown. */
  async run<T>(lookUp: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { clock } = internalsOf(this.#endpoint);
    try {
      return await clock.withDeadline(LOOKUP_TIMEOUT, this.#closed, lookUp);
    } catch (thrown) {
      this.#failedAt = clock.now();
      throw thrown;
    }
  }

  /** Whether a lookup failed too recently to retry. Reconnecting ends the cooldown early. */
  get isCoolingDown(): boolean {
    const { state, since } = this.#endpoint.state.connection;
    const hasReconnected = state === "online" && since > this.#failedAt;
    return Math.abs(internalsOf(this.#endpoint).clock.now() - this.#failedAt) < COOLDOWN_MS && !hasReconnected;
  }
}

/** Returns whether an error means that a lookup got no response from the Registry. */
export const isRegistryUnreachable = (thrown: unknown): boolean =>
  hasCode(thrown, "network-unavailable", "unauthenticated", "credential-failed", "device-retired");
