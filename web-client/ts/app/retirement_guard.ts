/**
 * Flushes unsent posts before a sign-out. Signing out *retires* (permanently revokes) this device, and the deployment
 * rejects all calls from a retired device, so any post that has not been published by then is lost.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { Address, AgentAddress } from "../rules/types.js";
import {
  cannotSendError,
  newestUnsentPostIds,
  stillSendingError,
  REPORTED_BY_SIGN_OUT,
  conversationsWithUnsent,
} from "../rules/unsent_posts.js";
import { findEndReason } from "../conversations/membership_checker.js";
import { membersOf } from "../conversations/rules/address.js";
import type { StoredMemberInfo } from "../conversations/rules/membership.js";
import type { DeviceDirectory } from "../users/device_directory.js";

const WAIT_MS = 10_000;
const POLL_MS = 50;

/** Waits for this device's unsent posts to be published before `retireDevice` retires it. */
export class RetirementGuard {
  readonly #endpoint: Endpoint;
  readonly #directory: DeviceDirectory;
  /**
   * The ids of the unsent posts that an earlier sign-out attempt has already warned about. Loaded lazily, only if there
   * is an unsent post.
   */
  #reportedPostIds: readonly string[] | undefined;

  constructor(endpoint: Endpoint, directory: DeviceDirectory) {
    this.#endpoint = endpoint;
    this.#directory = directory;
  }

  /**
   * Waits until all of this agent's posts have been published, and then calls `retire`. Ignores posts in conversations
   * that have ended, and posts that an earlier sign-out attempt has warned about.
   *
   * It waits twice: first while new sends are still allowed, and then with sends rejected in every tab. Sends stay
   * blocked afterwards, unless the sign-out fails.
   *
   * @throws `delivery-pending` if either of the two waits times out after 10 seconds or a send fails; otherwise the
   *   error from `retire`, or the signal's reason.
   */
  async run(retire: () => Promise<void>, signal: AbortSignal | undefined): Promise<void> {
    const { pendingSends } = this.#endpoint;
    const earlierFailure = pendingSends.lastFailure;
    // The first wait does not block new sends, so a sign-out that fails here leaves the app undisturbed.
    await this.#waitUntilPublished((late) => pendingSends.waitUntilEmpty(late), signal);
    const hold = new AbortController();
    try {
      await this.#waitUntilPublished((late) => pendingSends.blockAndDrainAllTabs(hold.signal, late), signal);
      // A retired device cannot retry a failed send, so tell the user about the failure before retiring.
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
   * Waits for `stored` to resolve, and then for all stored posts to be published. Throws `delivery-pending` after
   * `WAIT_MS`.
   */
  async #waitUntilPublished(
    stored: (signal: AbortSignal) => Promise<void>,
    outer: AbortSignal | undefined,
  ): Promise<void> {
    const endpoint = this.#endpoint;
    const ended = new Set<Address>();
    const unsent = () =>
      conversationsWithUnsent(endpoint.state, endpoint.address, this.#reportedPostIds).filter(
        (address) => !ended.has(address),
      );
    const late = () => stillSendingError(unsent());
    await endpoint.clock.withDeadline({ ms: WAIT_MS, late }, outer, async (signal) => {
      await stored(signal);
      try {
        for (let [address] = unsent(); address !== undefined; [address] = unsent()) {
          if (await this.#hasEnded(address)) ended.add(address);
          else if (this.#reportedPostIds === undefined)
            this.#reportedPostIds = (await endpoint.exemptValues.get<string[]>(REPORTED_BY_SIGN_OUT)) ?? [];
          else await endpoint.clock.sleepOrThrow(POLL_MS, signal);
        }
      } catch (thrown) {
        // Give up on the unsent posts only while online. An offline device cannot be retired anyway, and its posts may
        // be published as soon as it reconnects.
        if (!hasCode(thrown, "delivery-pending") || endpoint.state.connection.state !== "online") throw thrown;
        if (unsent().length > 0) throw await this.#warnAboutUnsent(unsent());
      }
    });
  }

  /**
   * Persists the ids of the unsent posts so that the next sign-out attempt ignores them, and returns the error that
   * warns the user about this.
   */
  async #warnAboutUnsent(addresses: readonly Address[]): Promise<ConclaveError> {
    const { address, exemptValues, state } = this.#endpoint;
    await exemptValues.put(REPORTED_BY_SIGN_OUT, [...newestUnsentPostIds(state, address).values()]);
    return cannotSendError(addresses, "will never be sent if you sign out now; sign out again to confirm");
  }

  /**
   * Returns whether a conversation has ended because members were retired. Uses only the stored device lists, without
   * querying the Registry.
   */
  async #hasEnded(address: Address): Promise<boolean> {
    const memberOf = async (agent: AgentAddress): Promise<StoredMemberInfo> => {
      const retired = await this.#directory.findRetired(agent);
      return { agent, user: retired?.user, device: retired ? "retired" : "ok" };
    };
    const members = await Promise.all(membersOf(address, this.#endpoint.address).map(memberOf));
    return (await findEndReason(this.#endpoint, address, members)) !== undefined;
  }
}
