/**
 * An address can name an agent that does not exist, and a person should learn that before she writes. The agent may also register a moment
 * later, and no event says so. So an empty view polls the Registry, with exponential backoff, until it has found each member.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { errorFields } from "../rules/log/line.js";
import type { AgentAddress } from "../rules/types.js";
import { backoffMs } from "../rules/util/time.js";
import type { MemberFacts } from "./rules/membership.js";

const PAUSE_MS = { first: 2_000, longest: 300_000 };

export class RegistrationCheck {
  readonly #endpoint: Endpoint;
  readonly #onChange: () => void;
  /** The Registry's answers. A failed lookup is none, so nobody is called unregistered for lack of a network. */
  readonly #isRegistered = new Map<AgentAddress, boolean>();
  #rounds = 0;
  /** When the next round is due, on the monotonic clock. It is `Infinity` during a round. */
  #dueAt = -Infinity;

  /** `onChange` is called after each round of lookups. */
  constructor(endpoint: Endpoint, onChange: () => void) {
    this.#endpoint = endpoint;
    this.#onChange = onChange;
  }

  /** The view is opened again, so earlier answers may be old. */
  reset(): void {
    this.#isRegistered.clear();
    this.resetBackoff();
  }

  resetBackoff(): void {
    this.#rounds = 0;
    if (this.#dueAt < Infinity) this.#dueAt = -Infinity;
  }

  /** Starts a round if one is due, and returns what is known so far. Call it again after `nextInMs`. */
  poll(members: readonly MemberFacts[]): { unregistered: AgentAddress[]; nextInMs: number } {
    const { address, clock } = this.#endpoint;
    // The Registry has already answered for a device that has a user or is retired.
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
        (answer) => this.#isRegistered.set(agent, answer),
        (error: unknown) => endpoint.log.debug("member not looked up", errorFields(error)),
      );
    await Promise.all(agents.map(ask));
    this.#rounds += 1;
    this.#dueAt = endpoint.clock.monotonic() + backoffMs(PAUSE_MS, this.#rounds);
    this.#onChange();
  }
}
