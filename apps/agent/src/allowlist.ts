/**
 * The allowlist that enforces `--accept none` in one process. Every operation that shows an agent's words, or sends it some, checks it first.
 *
 * The engine's option of that name only stops new conversations, and only while this process owns the agent. An earlier run, a
 * process beside this one, or a known agent with a group can all let a stranger in. So the process checks for itself.
 */
import type { Address, AgentAddress, Delivery, Endpoint } from "@conclave/client";
import { isUser, toAgent } from "./addresses.js";
import { AgentError } from "./errors.js";
import { FilteredInbox } from "./filtered_inbox.js";

/** The agents that a process may hear from and write to. Without `--accept none`, that is everybody. */
export class Allowlist {
  /** The names of `--known`. Without them, the allowlist is every agent that the store knows. */
  readonly listed: readonly AgentAddress[] | undefined;
  readonly #allowsAll: boolean;
  /** The senders that the owner has been told about. The strangers' storage quota limits their number. */
  readonly #reported = new Set<AgentAddress>();

  constructor({ accept, known }: { readonly accept?: "all" | "none"; readonly known?: string }) {
    this.listed = known ? known.split(",").map(toAgent) : undefined;
    // The endpoint would admit a user's devices, and this list would then hide their messages.
    if (this.listed?.some(isUser)) throw new AgentError("usage", "--known takes the names of agents, and no user");
    this.#allowsAll = accept !== "none";
  }

  /**
   * Refuses a conversation unless all its members are allowed, because a post makes each of them known.
   *
   * @throws {@link AgentError} `not-accepted`
   */
  async require(endpoint: Endpoint, address: Address): Promise<void> {
    if (this.#allowsAll) return;
    const allowed = await this.#members(endpoint);
    for (const name of address.replace(/^\w+:/, "").split(",")) {
      if (!allowed.has(`agent:${name}`))
        throw new AgentError("not-accepted", `agent:${name} is not accepted here, ${this.#advice(name)}`);
    }
  }

  /** Whether a message may be shown. If not, the owner is told about its sender, once. */
  admits({ standing, message: { sender } }: Pick<Delivery, "standing" | "message">): boolean {
    if (this.#allowsAll) return true;
    // A blocked agent's message passes, so that the reader can drop it.
    if (standing === "blocked") return true;
    // Being listed is not enough: the key must be known too, because a name can pass to a new holder.
    if (standing === "known" && (this.listed?.includes(sender) ?? true)) return true;
    this.#report(sender);
    return false;
  }

  /** Like `Endpoint.inbox`, without the messages of senders who are not allowed. */
  inbox(endpoint: Endpoint, options: Parameters<Endpoint["inbox"]>[0] = {}): AsyncIterableIterator<Delivery> {
    const deliveries = endpoint.inbox(options);
    if (this.#allowsAll) return deliveries;
    return new FilteredInbox(endpoint, (delivery) => this.admits(delivery)).read(deliveries);
  }

  /** The conversations whose members are all allowed. */
  async conversations(endpoint: Endpoint): ReturnType<Endpoint["conversations"]> {
    const [all, allowed] = await Promise.all([endpoint.conversations(), this.#members(endpoint)]);
    return all.filter(({ members }) => this.#allowsAll || members.every((agent) => allowed.has(agent)));
  }

  async #members(endpoint: Endpoint): Promise<Set<AgentAddress>> {
    if (this.listed) return new Set([endpoint.address, ...this.listed]);
    const known = (await endpoint.contacts()).filter(({ standing }) => standing === "known");
    return new Set([endpoint.address, ...known.map(({ agent }) => agent)]);
  }

  #advice(name: string): string {
    const step = this.listed ? `adds ${name} to --known` : `runs: conclave-agent accept ${name}`;
    return `because of --accept none, until the agent's owner ${step}`;
  }

  #report(sender: AgentAddress): void {
    // A listed agent is a stranger only until its name has been looked up.
    if (this.#reported.has(sender) || this.listed?.includes(sender)) return;
    this.#reported.add(sender);
    const name = sender.slice("agent:".length);
    console.error(`conclave-agent: the messages of ${sender} are held back, ${this.#advice(name)}`);
  }
}
