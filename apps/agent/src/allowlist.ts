/**
 * The allowlist that enforces `--accept none` in one process. Every operation that shows an agent's words, or sends it some, checks it first.
 *
 * The engine's option of that name only stops new conversations, and only while this process owns the agent. An earlier run, a
 * process beside this one, or a known agent with a group can all let a stranger in. So the process checks for itself.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Address, AgentAddress, Delivery, Endpoint } from "@conclave/client";
import { isUser, toAgent } from "./addresses.js";
import { AgentError } from "./errors.js";
import { logFailure } from "./log.js";

/** How often a reader that holds messages back looks whether the owner has decided about their senders. */
const RECHECK_MS = 1_000;

/** The `sequence` of each message that a reader has held back, by sender. */
type Held = Map<AgentAddress, number[]>;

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
    // The key must be known too, because a name can have a second holder. A blocked agent's message passes, to be dropped.
    const isAllowed = standing === "blocked" || (standing === "known" && (this.listed?.includes(sender) ?? true));
    if (!this.#allowsAll && !isAllowed) this.#report(sender);
    return this.#allowsAll || isAllowed;
  }

  /** Like `Endpoint.inbox`, without the messages of senders who are not allowed. */
  inbox(endpoint: Endpoint, options: Parameters<Endpoint["inbox"]>[0] = {}): AsyncIterableIterator<Delivery> {
    return this.#allowsAll ? endpoint.inbox(options) : this.#filter(endpoint, endpoint.inbox(options));
  }

  /** The conversations whose members are all allowed. */
  async conversations(endpoint: Endpoint): ReturnType<Endpoint["conversations"]> {
    const [all, allowed] = await Promise.all([endpoint.conversations(), this.#members(endpoint)]);
    return all.filter(({ members }) => this.#allowsAll || members.every((agent) => allowed.has(agent)));
  }

  async #members(endpoint: Endpoint): Promise<Set<AgentAddress>> {
    const known = async () =>
      (await endpoint.contacts()).flatMap(({ agent, standing }) => (standing === "known" ? [agent] : []));
    return new Set([endpoint.address, ...(this.listed ?? (await known()))]);
  }

  #advice(name: string): string {
    const step = this.listed ? `adds ${name} to --known` : `runs: conclave-agent accept ${name}`;
    return `because of --accept none, until the agent's owner ${step}`;
  }

  /** Holds back the messages of senders who are not allowed, unacknowledged. They follow in their order when their sender is allowed. */
  async *#filter(endpoint: Endpoint, deliveries: AsyncIterator<Delivery>): AsyncGenerator<Delivery, undefined> {
    const held: Held = new Map();
    let next: Promise<IteratorResult<Delivery>> | undefined;
    try {
      for (;;) {
        next ??= deliveries.next();
        const result = await (held.size === 0 ? next : this.#orDecided(endpoint, next, held));
        if (typeof result === "string") {
          yield* this.#release(endpoint, held, result);
          continue;
        }
        next = undefined;
        if (result.done) return;
        const { sequence, message } = result.value;
        if (this.admits(result.value)) {
          yield* this.#release(endpoint, held, message.sender);
          yield result.value;
        } else if (held.get(message.sender)?.push(sequence) === undefined) held.set(message.sender, [sequence]);
      }
    } finally {
      // Not awaited: an inbox ends only after its waiting read.
      void deliveries.return?.().catch((error) => logFailure("debug", "closing the inbox", error));
    }
  }

  /** Waits for `next`. Resolves earlier with a sender whose oldest held message no longer has to wait. */
  async #orDecided<T>(endpoint: Endpoint, next: Promise<T>, held: Held): Promise<T | AgentAddress> {
    const settled = new AbortController();
    const decided = async (): Promise<AgentAddress> => {
      for (;;) {
        await sleep(RECHECK_MS, undefined, { signal: settled.signal });
        for (const { agent } of await endpoint.contacts()) {
          const [oldest] = held.get(agent) ?? [];
          if (oldest !== undefined && (await this.#reread(endpoint, oldest)) !== "held") return agent;
        }
      }
    };
    return Promise.race([next, decided()]).finally(() => settled.abort());
  }

  async *#release(endpoint: Endpoint, held: Held, sender: AgentAddress): AsyncGenerator<Delivery> {
    const sequences = held.get(sender) ?? [];
    for (let oldest = sequences[0]; oldest !== undefined; oldest = sequences[0]) {
      const delivery = await this.#reread(endpoint, oldest);
      if (delivery === "held") return;
      sequences.shift();
      if (delivery !== "acknowledged") yield delivery;
    }
    held.delete(sender);
  }

  /** A held message with its sender's present standing. */
  async #reread(endpoint: Endpoint, sequence: number): Promise<Delivery | "held" | "acknowledged"> {
    const { done, value } = await endpoint.inbox({ from: sequence }).next();
    if (done || value.sequence !== sequence) return "acknowledged";
    return this.admits(value) ? value : "held";
  }

  #report(sender: AgentAddress): void {
    // A listed agent is a stranger only until its name has been looked up.
    if (this.#reported.has(sender) || this.listed?.includes(sender)) return;
    this.#reported.add(sender);
    const name = sender.slice("agent:".length);
    console.error(`conclave-agent: the messages of ${sender} are held back, ${this.#advice(name)}`);
  }
}
