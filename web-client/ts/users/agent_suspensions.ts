/**
 * A read-through cache of whether agents that are not devices are suspended. A suspended agent still has its key, and
 * can publish through another caller, so the readers of its posts must check for themselves.
 *
 * Only suspensions are persisted. Their number is bounded by the Registry, whereas anyone can register an agent.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { AgentAddress } from "../rules/types.js";
import { PromiseCache } from "../rules/util/promise_cache.js";
import { isRegistryUnreachable, type RegistryLookups } from "./registry_lookups.js";

/** The maximum number of answers kept in memory. */
const ANSWERS_MAX = 1_024;

const suspensionKey = (agent: AgentAddress): string => `users/suspended/${agent}`;

interface Answer {
  readonly isSuspended: boolean;
  readonly askedAt: number;
}

/** Looks up and caches the suspensions of agents. */
export class AgentSuspensions {
  readonly #endpoint: Endpoint;
  readonly #lookups: RegistryLookups;
  readonly #answers = new PromiseCache<AgentAddress, Answer>(ANSWERS_MAX);

  constructor(endpoint: Endpoint, lookups: RegistryLookups) {
    this.#endpoint = endpoint;
    this.#lookups = lookups;
  }

  /**
   * Returns whether an agent is suspended, according to an answer younger than `maxAgeMs`. If the Registry is
   * unreachable, falls back to the stored state unless `maxAgeMs` is 0.
   */
  async check(agent: AgentAddress, maxAgeMs: number): Promise<{ isSuspended: boolean; isUnreachable: boolean }> {
    try {
      const answer = maxAgeMs === 0 ? undefined : await this.#answers.peek(agent);
      if (answer !== undefined && Math.abs(internalsOf(this.#endpoint).clock.now() - answer.askedAt) < maxAgeMs)
        return { isSuspended: answer.isSuspended, isUnreachable: false };
      if (maxAgeMs === 0 || !this.#lookups.isCoolingDown) {
        this.#answers.invalidate((one) => one === agent);
        const { isSuspended } = await this.#answers.get(agent, () => this.#ask(agent));
        return { isSuspended, isUnreachable: false };
      }
    } catch (thrown) {
      if (maxAgeMs === 0 || !isRegistryUnreachable(thrown)) throw thrown;
    }
    return { isSuspended: await this.#isStoredAsSuspended(agent), isUnreachable: true };
  }

  async #ask(agent: AgentAddress): Promise<Answer> {
    const { clock, userRegistry, exemptValues } = internalsOf(this.#endpoint);
    const askedAt = clock.now();
    const isSuspended = await this.#lookups.run((signal) => userRegistry.isSuspended(agent, signal));
    if (isSuspended !== (await this.#isStoredAsSuspended(agent)))
      await (isSuspended ? exemptValues.put(suspensionKey(agent), true) : exemptValues.delete(suspensionKey(agent)));
    return { isSuspended, askedAt };
  }

  async #isStoredAsSuspended(agent: AgentAddress): Promise<boolean> {
    return (await this.#endpoint.values.get(suspensionKey(agent))) === true;
  }
}
