/**
 * A sign-out *retires* this device: it ends it for good. The deployment serves no call of a retired device, so a post that has not left by
 * then is lost. The sign-out therefore waits here first.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { findEnding } from "../conversations/roster.js";
import { membersOf } from "../conversations/rules/address.js";
import type { Member } from "../conversations/rules/membership.js";
import type { Directory } from "../users/directory.js";

const WAIT_MS = 10_000;
const POLL_MS = 50;

/** What `retireDevice` waits for before it retires this device. */
export class SignOut {
  readonly #endpoint: Endpoint;
  readonly #directory: Directory;
  /** The further waits from `alsoWaitFor`. */
  readonly #others: ((signal: AbortSignal | undefined) => Promise<void>)[] = [];

  /** @internal */
  constructor(endpoint: Endpoint, directory: Directory) {
    this.#endpoint = endpoint;
    this.#directory = directory;
  }

  /** For stored work that the engine may have refused, or that a crash has left without its post. If `wait` throws, the device stays. */
  alsoWaitFor(wait: (signal: AbortSignal | undefined) => Promise<void>): void {
    this.#others.push(wait);
  }

  /**
   * Resolves when every post of this agent has left, except in conversations that have ended.
   *
   * @throws `delivery-pending` after 10 seconds, or the signal's reason.
   * @internal
   */
  async prepare(signal: AbortSignal | undefined): Promise<void> {
    await Promise.all([...this.#others.map((wait) => wait(signal)), this.#untilLeft(signal)]);
  }

  async #untilLeft(outer: AbortSignal | undefined): Promise<void> {
    const endpoint = this.#endpoint;
    const ended = new Set<Address>();
    const unsent = () => endpoint.state.posts.find(({ stage, address }) => stage === "recorded" && !ended.has(address));
    const late = () => {
      const message = `a post to ${unsent()?.address ?? "somebody"} has not left this device yet`;
      return new ConclaveError("delivery-pending", message, { retryable: true });
    };
    await endpoint.clock.withDeadline({ ms: WAIT_MS, late }, outer, async (signal) => {
      await abortable(endpoint.pendingSends.drained(), signal);
      for (let post = unsent(); post !== undefined; post = unsent()) {
        if (await this.#hasEnded(post.address)) ended.add(post.address);
        else await endpoint.clock.sleepOrThrow(POLL_MS, signal);
      }
    });
  }

  /** It goes by the stored device lists, and makes no lookup. */
  async #hasEnded(address: Address): Promise<boolean> {
    const memberOf = async (agent: AgentAddress): Promise<Member> => {
      const retired = await this.#directory.findRetired(agent);
      return { agent, user: retired?.user, device: retired ? "retired" : "ok" };
    };
    const members = await Promise.all(membersOf(address, this.#endpoint.address).map(memberOf));
    return (await findEnding(this.#endpoint, address, members)) !== undefined;
  }
}
