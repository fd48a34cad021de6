/** Applies one timeout and one cooldown to all the Registry lookups that check who is behind a post. */
import type { OwnedStore } from "../store/owned_store.js";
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
  readonly #store: OwnedStore;
  #failedAt = -Infinity;

  constructor(store: OwnedStore) {
    this.#store = store;
  }

  /** Runs a lookup with the timeout. A failure starts the cooldown. */
  async run<T>(lookUp: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { clock, ended } = this.#store;
    try {
      return await clock.withDeadline(LOOKUP_TIMEOUT, ended, lookUp);
    } catch (thrown) {
      this.#failedAt = clock.now();
      throw thrown;
    }
  }

  /** Whether a lookup failed too recently to retry. Reconnecting ends the cooldown early. */
  get isCoolingDown(): boolean {
    const { state, since } = this.#store.state.connection;
    const hasReconnected = state === "online" && since > this.#failedAt;
    return Math.abs(this.#store.clock.now() - this.#failedAt) < COOLDOWN_MS && !hasReconnected;
  }
}

/** Returns whether an error means that a lookup got no response from the Registry. */
export const isRegistryUnreachable = (thrown: unknown): boolean =>
  hasCode(thrown, "network-unavailable", "unauthenticated", "credential-failed", "device-retired");
