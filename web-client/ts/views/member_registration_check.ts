/**
 * Checks that a conversation's members are registered, so that the user finds out before writing to an agent that does
 * not exist. The agent may register a moment later, and no event reports that, so an empty view polls the Registry with
 * exponential backoff until it has found every member.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { errorFields } from "../rules/log/line.js";
import type { AgentAddress } from "../rules/types.js";
import { backoffMs } from "../rules/util/time.js";
import type { StoredMemberInfo } from "../conversations/rules/membership.js";

const PAUSE_MS = { first: 2_000, longest: 300_000 };

export class RegistrationCheck {
  readonly #endpoint: Endpoint;
  readonly #onChange: () => void;
  /**
   * Whether each agent is registered, according to the Registry. Failed lookups are not recorded, so a network error
   * never makes an agent appear unregistered.
   */
  readonly #isRegistered = new Map<AgentAddress, boolean>();
  #rounds = 0;
  /** When the next round of lookups is due, on the monotonic clock, or `Infinity` while one is in progress. */
  #dueAt = -Infinity;

  /** `onChange` is called after each round of lookups. */
  constructor(endpoint: Endpoint, onChange: () => void) {
    this.#endpoint = endpoint;
    this.#onChange = onChange;
  }

  /**
   * Discards earlier results and resets the backoff. Call it when the view is reopened, since the results may be stale.
   */
  reset(): void {
    this.#isRegistered.clear();
    this.resetBackoff();
  }

  resetBackoff(): void {
    this.#rounds = 0;
    if (this.#dueAt < Infinity) this.#dueAt = -Infinity;
  }

  /**
   * Starts a round of lookups if one is due, and returns the members known so far to be unregistered. Call it again
   * after `nextInMs`.
   */
  poll(members: readonly StoredMemberInfo[]): { unregistered: AgentAddress[]; nextInMs: number } {
    const { address } = this.#endpoint;
    const { clock } = internalsOf(this.#endpoint);
    // Skip devices that have a known user or are retired, since the Registry has already confirmed that they exist.
    const doubtful = members
      .filter(({ agent, user, device }) => agent !== address && user === undefined && device !== "retired")
      .map(({ agent }) => agent)
      .filter((agent) => this.#isRegistered.get(agent) !== true);
    if (doubtful.length === 0) return { unregistered: [], nextInMs: Infinity };
    const now = clock.monotonic();
    if (now >= this.#dueAt) void this.#lookUp(doubtful);
    return { unregistered: doubtful.filter((agent) => this.#isRegistered.has(agent)), nextInMs: this.#dueAt - now };
  }

  async #lookUp(agents: readonly AgentAddress[]): Promise<void> {
    const endpoint = this.#endpoint;
    this.#dueAt = Infinity;
    const ask = (agent: AgentAddress): Promise<unknown> =>
      endpoint.isRegistered(agent).then(
        (isRegistered) => this.#isRegistered.set(agent, isRegistered),
        (error: unknown) => internalsOf(endpoint).log.debug("member lookup failed", errorFields(error)),
      );
    await Promise.all(agents.map(ask));
    this.#rounds += 1;
    this.#dueAt = internalsOf(endpoint).clock.monotonic() + backoffMs(PAUSE_MS, this.#rounds);
    this.#onChange();
  }
}
