/**
 * Checks with the Registry that a device has not been retired or suspended, before its invitation is admitted because
 * it belongs to a trusted user. The device's signed agent card is not enough, because it identifies the user
 * permanently, even after the key has been stolen.
 */
import { backoffDelayMs } from "../../backend/transport/retry.js";
import { hasCode } from "../../rules/errors.js";
import type { AgentAddress } from "../../rules/types.js";
import { PromiseCache } from "../../rules/util/promise_cache.js";
import { sleep, withDeadline } from "../../time/timer.js";
import type { UserLookupResponse, UserRegistry } from "../../users/user_registry.js";

/** The timeout for one lookup, including its retries. */
const LOOKUP_LIMIT = { ms: 30_000 };

const CACHED_LOOKUPS_MAX = 256;

/**
 * Looks up whether devices have been revoked. Responses are cached, so use a new instance for each new invitation.
 * Invitations that were reported together may share an instance.
 */
export class DeviceStateCache {
  readonly #registry: UserRegistry;
  readonly #closed: AbortSignal | undefined;
  readonly #lookups = new PromiseCache<AgentAddress, UserLookupResponse>(CACHED_LOOKUPS_MAX);

  /** Aborting `closed` cancels all lookups. */
  constructor(registry: UserRegistry, closed?: AbortSignal) {
    this.#registry = registry;
    this.#closed = closed;
  }

  /**
   * Returns whether a device is retired, suspended or no longer listed by the Registry. Throws if the Registry does not
   * respond.
   */
  async isRevoked(agent: AgentAddress): Promise<boolean> {
    const { devices } = await this.#lookups.get(agent, () =>
      withDeadline(LOOKUP_LIMIT, this.#closed, (signal) => this.#lookUp(agent, signal)),
    );
    const state = devices.find((device) => device.agent === agent)?.state;
    return state !== "active" && state !== "idle";
  }

  async #lookUp(agent: AgentAddress, signal: AbortSignal): Promise<UserLookupResponse> {
    for (let failures = 1; ; failures += 1) {
      try {
        return await this.#registry.lookUp(agent, signal);
      } catch (thrown) {
        if (!hasCode(thrown, "network-unavailable")) throw thrown;
        await sleep(backoffDelayMs(failures), signal);
        if (signal.aborted) throw thrown;
      }
    }
  }
}
