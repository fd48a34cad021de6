/**
 * A sign-out *retires* this device: it ends it for good. The deployment serves no call of a retired device, so a post that has not left by
 * then is lost. The sign-out therefore waits here first.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { cannotLeave, newestUnsent, notLeft, REPORTED_BY_SIGN_OUT, withUnsentPosts } from "../rules/unsent.js";
import { findEnding } from "../conversations/roster.js";
import { membersOf } from "../conversations/rules/address.js";
import type { MemberFacts } from "../conversations/rules/membership.js";
import type { Directory } from "../users/directory.js";

const WAIT_MS = 10_000;
const POLL_MS = 50;

/** What `retireDevice` waits for before it retires this device. */
export class SignOut {
  readonly #endpoint: Endpoint;
  readonly #directory: Directory;
  /** The ids of the unsent posts that an earlier sign-out has warned about. Read only if there is an unsent post. */
  #reported: readonly string[] | undefined;

  constructor(endpoint: Endpoint, directory: Directory) {
    this.#endpoint = endpoint;
    this.#directory = directory;
  }

  /**
   * Calls `retire` when every post of this agent has left, except in conversations that have ended, and except for posts that an
   * earlier sign-out has warned about. From then on, every send of every tab is refused, unless `retire` fails.
   *
   * @throws `delivery-pending` if one of its two waits takes 10 seconds or a send fails, the error of `retire`, or the signal's reason.
   */
  async run(retire: () => Promise<void>, signal: AbortSignal | undefined): Promise<void> {
    const { pendingSends } = this.#endpoint;
    const earlierFailure = pendingSends.lastFailure;
    // The first wait refuses no send, so a sign-out that fails there has disturbed nothing.
    await this.#untilLeft((late) => pendingSends.untilEmpty(late), signal);
    const hold = new AbortController();
    try {
      await this.#untilLeft((late) => this.#stopSends(hold.signal, late), signal);
      // A retired device could not repeat a send that has failed, so the person must learn of it first.
      const cause = pendingSends.lastFailure;
      if (cause !== undefined && cause !== earlierFailure)
        throw new ConclaveError("delivery-pending", `a post was not stored: ${cause.message}`, {
          cause,
          retryable: true,
        });
      await retire();
    } catch (thrown) {
      hold.abort();
      throw thrown;
    }
  }

  /**
   * Stops the sends of all tabs, and waits until the engine has published all that it can. If a limit of the deployment is what keeps it
   * from doing so, the sign-out continues after the deadline, because a budget can stay exhausted for a day.
   */
  async #stopSends(hold: AbortSignal, late: AbortSignal): Promise<void> {
    const endpoint = this.#endpoint;
    try {
      await endpoint.pendingSends.stopInAllTabs(hold, late);
    } catch (thrown) {
      if (!hasCode(thrown, "delivery-pending") || endpoint.state.limits.length === 0) throw thrown;
    }
  }

  /** Waits for `stored`, and then until the stored posts have left. */
  async #untilLeft(stored: (signal: AbortSignal) => Promise<void>, outer: AbortSignal | undefined): Promise<void> {
    const endpoint = this.#endpoint;
    const ended = new Set<Address>();
    const unsent = () =>
      withUnsentPosts(endpoint.state, endpoint.address, this.#reported).filter((address) => !ended.has(address));
    const late = () => notLeft(unsent());
    await endpoint.clock.withDeadline({ ms: WAIT_MS, late }, outer, async (signal) => {
      await stored(signal);
      try {
        for (let [address] = unsent(); address !== undefined; [address] = unsent()) {
          if (await this.#hasEnded(address)) ended.add(address);
          else if (this.#reported === undefined)
            this.#reported = (await endpoint.exemptValues.get<string[]>(REPORTED_BY_SIGN_OUT)) ?? [];
          else await endpoint.clock.sleepOrThrow(POLL_MS, signal);
        }
      } catch (thrown) {
        // An offline device cannot be retired anyway, and its posts may leave as soon as it reconnects.
        if (!hasCode(thrown, "delivery-pending") || endpoint.state.connection.state !== "online") throw thrown;
        if (unsent().length > 0) throw await this.#warnAbout(unsent());
      }
    });
  }

  /** Stores which posts the next sign-out may leave behind, and returns the error that says so. */
  async #warnAbout(addresses: readonly Address[]): Promise<ConclaveError> {
    const { address, exemptValues, state } = this.#endpoint;
    await exemptValues.put(REPORTED_BY_SIGN_OUT, [...newestUnsent(state, address).values()]);
    return cannotLeave(addresses, "will never be sent if you sign out now; to accept that, sign out again");
  }

  /** It goes by the stored device lists, and makes no lookup. */
  async #hasEnded(address: Address): Promise<boolean> {
    const memberOf = async (agent: AgentAddress): Promise<MemberFacts> => {
      const retired = await this.#directory.findRetired(agent);
      return { agent, user: retired?.user, device: retired ? "retired" : "ok" };
    };
    const members = await Promise.all(membersOf(address, this.#endpoint.address).map(memberOf));
    return (await findEnding(this.#endpoint, address, members)) !== undefined;
  }
}
