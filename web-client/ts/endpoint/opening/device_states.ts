/**
 * A device's signed card names its user for ever, also after a thief has taken its key. So before an invitation is admitted in a user's
 * name, this asks the Registry whether the device is still in use.
 */
import { delayAfter } from "../../backend/transport/retry.js";
import { hasCode } from "../../rules/errors.js";
import type { AgentAddress } from "../../rules/types.js";
import { PromiseCache } from "../../rules/util/promise_cache.js";
import { sleep, withDeadline } from "../../time/timer.js";
import type { UserAnswer, UserRegistry } from "../user_registry.js";

/** The longest time for one lookup, with its retries. */
const LOOKUP_LIMIT = { ms: 30_000 };

const ANSWERS_MAX = 256;

/** Keeps its answers, so use a new instance for each new invitation. Invitations that were reported together may share one. */
export class DeviceStates {
  readonly #registry: UserRegistry;
  readonly #closed: AbortSignal | undefined;
  readonly #answers = new PromiseCache<AgentAddress, UserAnswer>(ANSWERS_MAX);

  /** `closed` ends the lookups. */
  constructor(registry: UserRegistry, closed?: AbortSignal) {
    this.#registry = registry;
    this.#closed = closed;
  }

  /** Whether a device is retired, suspended or no longer listed. Throws if the Registry does not answer. */
  async isRevoked(agent: AgentAddress): Promise<boolean> {
    const { devices } = await this.#answers.get(agent, () =>
      withDeadline(LOOKUP_LIMIT, this.#closed, (signal) => this.#lookUp(agent, signal)),
    );
    const state = devices.find((device) => device.agent === agent)?.state;
    return state !== "active" && state !== "idle";
  }

  async #lookUp(agent: AgentAddress, signal: AbortSignal): Promise<UserAnswer> {
    for (let failures = 1; ; failures += 1) {
      try {
        return await this.#registry.lookUp(agent, signal);
      } catch (thrown) {
        if (!hasCode(thrown, "network-unavailable")) throw thrown;
        await sleep(delayAfter(failures), signal);
        if (signal.aborted) throw thrown;
      }
    }
  }
}
