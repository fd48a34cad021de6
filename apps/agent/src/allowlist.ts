/**
 * The allowlist that enforces `--accept none` within one process. Every operation checks it before showing another
 * agent's content or sending content to that agent.
 *
 * The engine's own `accept` option only blocks new conversations, and only while this process is the store owner. A
 * stranger can still get in through an earlier run, a concurrent process, or a group that a known agent creates, so
 * each process does its own check.
 */
import type { Address, AgentAddress, Delivery, Endpoint } from "@conclave/client";
import { isUser, splitNames, toAgentAddress } from "./addresses.js";
import { AgentError } from "./errors.js";
import { FilteredInbox } from "./filtered_inbox.js";

/** The agents that this process may exchange messages with. Without `--accept none`, every agent is allowed. */
export class Allowlist {
  /**
   * The agents listed in `--known`. If `undefined`, the allowlist consists of all agents that the store marks as known.
   */
  readonly listed: readonly AgentAddress[] | undefined;
  readonly #allowsAll: boolean;
  /**
   * The held-back senders that have already been reported to the user. The storage quota for strangers bounds the size
   * of this set.
   */
  readonly #reported = new Set<AgentAddress>();

  constructor({ accept, known }: { readonly accept?: "all" | "none"; readonly known?: string }) {
    this.listed = known ? splitNames(known).map(toAgentAddress) : undefined;
    // Given a user, the endpoint would admit that user's devices, but this allowlist would then hide their messages.
    if (this.listed?.some(isUser)) throw new AgentError("usage", "--known takes agent names, not users");
    this.#allowsAll = accept !== "none";
  }

  /**
   * Throws unless every member of the conversation is allowed. All members are checked because posting marks each of
   * them as known.
   *
   * @throws {@link AgentError} `not-accepted`
   */
  async requireAllowed(endpoint: Endpoint, address: Address): Promise<void> {
    if (this.#allowsAll) return;
    const allowed = await this.#allowedAgents(endpoint);
    for (const name of address.replace(/^\w+:/, "").split(",")) {
      if (!allowed.has(`agent:${name}`))
        throw new AgentError("not-accepted", `agent:${name} is not accepted ${this.#howToAllowAdvice(name)}`);
    }
  }

  /** Returns whether an agent is allowed. */
  async allows(endpoint: Endpoint, agent: AgentAddress): Promise<boolean> {
    return this.#allowsAll || (await this.#allowedAgents(endpoint)).has(agent);
  }

  /** Returns whether a message may be shown. If it may not, warns the user on standard error, once per sender. */
  mayShowMessage({ contactStatus, message: { sender } }: Pick<Delivery, "contactStatus" | "message">): boolean {
    if (this.#allowsAll) return true;
    // Let a blocked agent's message through instead of holding it back, so that the code reading the inbox can drop it.
    if (contactStatus === "blocked") return true;
    // Being listed is not enough: the key must be known too, because a name can pass to a new holder.
    if (contactStatus === "known" && (this.listed?.includes(sender) ?? true)) return true;
    this.#reportHeldSender(sender);
    return false;
  }

  /** Like `Endpoint.inbox`, but holds back messages from senders that are not allowed. */
  filteredInbox(endpoint: Endpoint, options: Parameters<Endpoint["inbox"]>[0] = {}): AsyncIterableIterator<Delivery> {
    const deliveries = endpoint.inbox(options);
    if (this.#allowsAll) return deliveries;
    return new FilteredInbox(endpoint, (delivery) => this.mayShowMessage(delivery)).read(deliveries);
  }

  /** Returns the conversations in which every member is allowed. */
  async allowedConversations(endpoint: Endpoint): ReturnType<Endpoint["conversations"]> {
    const [all, allowed] = await Promise.all([endpoint.conversations(), this.#allowedAgents(endpoint)]);
    return all.filter(({ members }) => this.#allowsAll || members.every((agent) => allowed.has(agent)));
  }

  async #allowedAgents(endpoint: Endpoint): Promise<Set<AgentAddress>> {
    if (this.listed) return new Set([endpoint.address, ...this.listed]);
    const known = (await endpoint.contacts()).filter(({ contactStatus }) => contactStatus === "known");
    return new Set([endpoint.address, ...known.map(({ agent }) => agent)]);
  }

  #howToAllowAdvice(name: string): string {
    const step = this.listed ? `add ${name} to --known` : `run: conclave-agent accept ${name}`;
    return `because --accept none is set. To allow this contact, the agent's owner must ${step}`;
  }

  #reportHeldSender(sender: AgentAddress): void {
    // An agent listed in `--known` needs no warning, because it is a stranger only until its name has been looked up.
    if (this.#reported.has(sender) || this.listed?.includes(sender)) return;
    this.#reported.add(sender);
    const name = sender.slice("agent:".length);
    console.error(`conclave-agent: messages from ${sender} are held back ${this.#howToAllowAdvice(name)}`);
  }
}
