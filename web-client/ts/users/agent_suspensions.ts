/**
 * A read-through cache of whether agents that are not devices are suspended. A suspended agent still has its key, and
 * can publish through another caller, so the readers of its posts must check for themselves.
 *
 * Only suspensions are persisted. Their number is bounded by the Registry, whereas anyone can register an agent.
 */
import type { OwnedStore } from "../store/owned_store.js";
import type { AgentAddress } from "../rules/types.js";
import { PromiseCache } from "../rules/util/promise_cache.js";
import { isRegistryUnreachable, type RegistryLookups } from "./registry_lookups.js";
import type { UserRegistry } from "./user_registry.js";

/** The maximum number of answers kept in memory. */
const ANSWERS_MAX = 1_024;

/** The key prefix under which a suspended agent's address is stored. */
export const SUSPENDED_PREFIX = "users/suspended/";

interface Answer {
  readonly isSuspended: boolean;
  readonly askedAt: number;
}

/** Looks up and caches the suspensions of agents. */
export class AgentSuspensions {
  readonly #store: OwnedStore;
  readonly #registry: UserRegistry;
  readonly #lookups: RegistryLookups;
  readonly #answers = new PromiseCache<AgentAddress, Answer>(ANSWERS_MAX);

  constructor(store: OwnedStore, registry: UserRegistry, lookups: RegistryLookups) {
    this.#registry = registry;
    this.#store = store;
    this.#lookups = lookups;
  }

  /**
   * Returns whether an agent is suspended, according to an answer younger than `maxAgeMs`. If the Registry is
   * unreachable, falls back to the stored state unless `maxAgeMs` is 0.
   */
  async check(agent: AgentAddress, maxAgeMs: number): Promise<{ isSuspended: boolean; isUnreachable: boolean }> {
    try {
      const answer = maxAgeMs === 0 ? undefined : await this.#answers.peek(agent);
      if (answer !== undefined && Math.abs(this.#store.clock.now() - answer.askedAt) < maxAgeMs)
        return { isSuspended: answer.isSuspended, isUnreachable: false };
      if (maxAgeMs === 0 || !this.#lookups.isCoolingDown) {
        this.#answers.invalidate((one) => one === agent);
        const { isSuspended } = await this.#answers.get(agent, () => this.#ask(agent));
        return { isSuspended, isUnreachable: false };
      }
    } catch (thrown) {
      if (maxAgeMs === 0 || !isRegistryUnreachable(thrown)) throw thrown;
    }
    return { isSuspended: await this.isStoredAsSuspended(agent), isUnreachable: true };
  }

  async #ask(agent: AgentAddress): Promise<Answer> {
    const { clock, exemptValues } = this.#store;
    const askedAt = clock.now();
    const isSuspended = await this.#lookups.run((signal) => this.#registry.isSuspended(agent, signal));
    if (isSuspended !== (await this.isStoredAsSuspended(agent)))
      await (isSuspended
        ? exemptValues.put(SUSPENDED_PREFIX + agent, true)
        : exemptValues.delete(SUSPENDED_PREFIX + agent));
    return { isSuspended, askedAt };
  }

  /** Returns whether the Registry last reported the agent as suspended. Does not query it. */
  async isStoredAsSuspended(agent: AgentAddress): Promise<boolean> {
    return (await this.#store.values.get(SUSPENDED_PREFIX + agent)) === true;
  }
}
