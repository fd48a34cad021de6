/**
 * Applies `--accept none` to one process. Start at `Circle.guard`.
 *
 * The engine's option of that name only stops new conversations, and only while this process owns the agent. An earlier run, a
 * process beside this one, or a known agent with a group can all let a stranger in. So the process checks for itself.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Address, AgentAddress, Delivery, Endpoint, UserAddress } from "@conclave/client";
import { listDevices } from "@conclave/client/app";
import { isUser } from "./addresses.js";
import { AgentError } from "./errors.js";

/** How often a reader that holds messages back looks whether the owner has decided about their senders. */
const RECHECK_MS = 1_000;

/** The `sequence` of each message that a reader has held back, by sender. */
type Held = Map<AgentAddress, number[]>;

const circles = new WeakMap<Endpoint, Circle>();

/** The agents that a process may hear from and write to. */
export class Circle {
  readonly #endpoint: Endpoint;
  /** The names of `--known`. Without them, the circle is every agent that the store knows. */
  readonly #listed: readonly AgentAddress[] | undefined;
  /** The users of `--known`. They can only be asked for approval. */
  readonly #users: readonly UserAddress[];
  /** The senders that the owner has been told about. The strangers' share of the store limits their number. */
  readonly #reported = new Set<AgentAddress>();

  private constructor(endpoint: Endpoint, listed: readonly AgentAddress[] | undefined, users: readonly UserAddress[]) {
    this.#users = users;
    this.#endpoint = endpoint;
    this.#listed = listed;
  }

  /** Returns an endpoint that shows no words of an agent outside the circle, and sends it none. */
  static guard(
    endpoint: Endpoint,
    listed: readonly AgentAddress[] | undefined,
    users: readonly UserAddress[],
  ): Endpoint {
    const circle = new Circle(endpoint, listed, users);
    const guarded: Partial<Endpoint> = {
      messages: (options) => circle.#sift(endpoint.messages(options)),
      inbox: (options) => circle.#sift(endpoint.inbox(options)),
      send: (to, ...rest) => circle.#require([to]).then(() => endpoint.send(to, ...rest)),
      sendOnce: (to, ...rest) => circle.#require([to]).then(() => endpoint.sendOnce(to, ...rest)),
      findSent: (to, key) => circle.#require([to]).then(() => endpoint.findSent(to, key)),
      history(address, options) {
        const checked = circle.#require([address]);
        const page = checked.then(() => endpoint.history(address, options));
        // The caller may only iterate.
        page.catch(() => undefined);
        return Object.assign(page, {
          async *[Symbol.asyncIterator]() {
            await checked;
            yield* endpoint.history(address, options);
          },
        }) as ReturnType<Endpoint["history"]>;
      },
      async conversations() {
        const inside = await circle.#members();
        return (await endpoint.conversations()).filter(({ members }) => members.every((agent) => inside.has(agent)));
      },
    };
    const result = Object.create(endpoint, Object.getOwnPropertyDescriptors(guarded)) as Endpoint;
    circles.set(result, circle);
    return result;
  }

  /** Refuses a call to several agents as a whole, before any of them gets a post. An endpoint without a guard allows all. */
  static async requireAll(endpoint: Endpoint, agents: readonly AgentAddress[]): Promise<void> {
    const circle = circles.get(endpoint);
    if (circle !== undefined) await circle.#require(agents);
  }

  /**
   * Returns the endpoint without its guard, if `to` may be asked for approval. A user's devices change, so the guard cannot list
   * them. Use the result for that one request only.
   */
  static async admit(endpoint: Endpoint, to: AgentAddress | UserAddress): Promise<Endpoint> {
    const circle = circles.get(endpoint);
    if (circle === undefined) return endpoint;
    await (isUser(to) ? circle.#requireUser(to) : circle.#require([to]));
    return circle.#endpoint;
  }

  /** Without `--known`, a user is inside if one of their devices is. */
  async #requireUser(user: UserAddress): Promise<void> {
    if (this.#users.includes(user)) return;
    const inside = await this.#members();
    const devices = this.#listed ? [] : await listDevices(this.#endpoint, user);
    if (!devices.some(({ agent }) => inside.has(agent)))
      throw new AgentError(
        "not-accepted",
        `${user} is not accepted here, because of --accept none, until the agent's owner adds it to --known`,
      );
  }

  async #members(): Promise<Set<AgentAddress>> {
    const known = async () =>
      (await this.#endpoint.contacts()).flatMap(({ agent, standing }) => (standing === "known" ? [agent] : []));
    return new Set([this.#endpoint.address, ...(this.#listed ?? (await known()))]);
  }

  /** A post would make every member of its conversation known, so each of them must be inside. */
  async #require(addresses: readonly Address[]): Promise<void> {
    const inside = await this.#members();
    for (const name of addresses.flatMap((address) => address.replace(/^\w+:/, "").split(","))) {
      if (!inside.has(`agent:${name}`))
        throw new AgentError("not-accepted", `agent:${name} is not accepted here, ${this.#advice(name)}`);
    }
  }

  #advice(name: string): string {
    const step = this.#listed ? `adds ${name} to --known` : `runs: conclave-agent accept ${name}`;
    return `because of --accept none, until the agent's owner ${step}`;
  }

  /** The key must be known too, because a name can have a second holder. A blocked agent's message passes, to be dropped. */
  #passes({ standing, message }: Delivery): boolean {
    return standing === "blocked" || (standing === "known" && (this.#listed?.includes(message.sender) ?? true));
  }

  /** Holds the messages of outsiders back, unacknowledged. They follow in their order when their sender comes inside. */
  async *#sift(deliveries: AsyncIterator<Delivery>): AsyncGenerator<Delivery, undefined> {
    const held: Held = new Map();
    let next: Promise<IteratorResult<Delivery>> | undefined;
    try {
      for (;;) {
        next ??= deliveries.next();
        const result = await (held.size === 0 ? next : this.#orDecided(next, held));
        if (typeof result === "string") {
          yield* this.#release(held, result);
          continue;
        }
        next = undefined;
        if (result.done) return;
        const { sequence, message } = result.value;
        if (this.#passes(result.value)) {
          yield* this.#release(held, message.sender);
          yield result.value;
        } else {
          if (held.get(message.sender)?.push(sequence) === undefined) held.set(message.sender, [sequence]);
          this.#report(message.sender);
        }
      }
    } finally {
      // Not awaited: an inbox ends only after its waiting read.
      void deliveries.return?.().catch(() => undefined);
    }
  }

  /** Waits for `next`. Resolves earlier with a sender whose oldest held message no longer has to wait. */
  async #orDecided<T>(next: Promise<T>, held: Held): Promise<T | AgentAddress> {
    const settled = new AbortController();
    const decided = async (): Promise<AgentAddress> => {
      for (;;) {
        await sleep(RECHECK_MS, undefined, { signal: settled.signal });
        for (const { agent } of await this.#endpoint.contacts()) {
          const [oldest] = held.get(agent) ?? [];
          if (oldest !== undefined && (await this.#reread(oldest)) !== "held") return agent;
        }
      }
    };
    return Promise.race([next, decided()]).finally(() => settled.abort());
  }

  async *#release(held: Held, sender: AgentAddress): AsyncGenerator<Delivery> {
    const sequences = held.get(sender) ?? [];
    for (let oldest = sequences[0]; oldest !== undefined; oldest = sequences[0]) {
      const delivery = await this.#reread(oldest);
      if (delivery === "held") return;
      sequences.shift();
      if (delivery !== "acknowledged") yield delivery;
    }
    held.delete(sender);
  }

  /** A held message with its sender's present standing. */
  async #reread(sequence: number): Promise<Delivery | "held" | "acknowledged"> {
    const { done, value } = await this.#endpoint.inbox({ from: sequence }).next();
    if (done || value.sequence !== sequence) return "acknowledged";
    return this.#passes(value) ? value : "held";
  }

  #report(sender: AgentAddress): void {
    // A listed agent is a stranger only until its name has been looked up.
    if (this.#reported.has(sender) || this.#listed?.includes(sender)) return;
    this.#reported.add(sender);
    const name = sender.slice("agent:".length);
    console.error(`conclave-agent: the messages of ${sender} are held back, ${this.#advice(name)}`);
  }
}
