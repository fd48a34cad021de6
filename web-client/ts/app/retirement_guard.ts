/**
 * Keeps a device from stranding its posts when it *retires* (permanently revokes) itself. The deployment rejects all
 * calls from a retired device, so a post that still needs the device to publish, sign or vote can never be certified.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { PostEvent } from "../rules/events.js";
import type { Address, AgentAddress } from "../rules/types.js";
import {
  cannotCertifyError,
  cannotSendError,
  isUnsent,
  needsAuthor,
  REPORTED_BY_RETIREMENT,
  stillSendingError,
  type UnsentEntry,
} from "../rules/unsent_posts.js";
import { membersOf } from "../conversations/rules/address.js";
import { conversationEndError, type StoredMemberInfo } from "../conversations/rules/membership.js";

/** A post that needs this device, in the engine or still in the outbox. */
type NeededPost = PostEvent | UnsentEntry;

const WAIT_MS = 10_000;
const POLL_MS = 50;
const HOW_TO_CONFIRM = "if this device is retired now; try again to confirm";

/** Waits until no post needs this device any more before `retireDevice` retires it. Create one for each attempt. */
export class RetirementGuard {
  readonly #endpoint: Endpoint;
  /** Whether each conversation in which a post needs this device has ended. Loaded on demand. */
  readonly #hasEnded = new Map<Address, boolean>();
  /** The post ids and obstacles that an earlier attempt has warned about. Loaded on demand. */
  #reported: readonly string[] | undefined;
  #outbox: readonly UnsentEntry[] = [];

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /**
   * Waits until this agent has published its vote for each of its posts, and then calls `retire`. Ignores posts in
   * conversations that have ended, and anything that an earlier attempt has warned about.
   *
   * It waits twice: first while new sends are still allowed, and then with sends rejected in every tab. Sends stay
   * blocked afterwards, unless the attempt fails.
   *
   * @throws `delivery-pending` if either of the two waits times out after 10 seconds, a send fails or the engine holds
   *   messages back; otherwise the error from `retire`, or the signal's reason.
   */
  async run(retire: () => Promise<void>, signal: AbortSignal | undefined): Promise<void> {
    const { client, pendingSends } = internalsOf(this.#endpoint);
    const earlierFailure = pendingSends.lastFailure;
    // The first wait does not block new sends, so an attempt that fails here leaves the app undisturbed.
    await this.#waitForPosts(async (late) => {
      await pendingSends.waitUntilEmpty(late);
      await client.call("flushOutbox", [false], late);
    }, signal);
    const hold = new AbortController();
    try {
      const isHeldBack = await this.#waitForPosts(
        (late) => pendingSends.blockAndDrainAllTabs(hold.signal, late),
        signal,
      );
      // A retired device cannot retry a failed send, so tell the user about the failure before retiring.
      const cause = pendingSends.lastFailure;
      if (cause !== undefined && cause !== earlierFailure)
        throw new ConclaveError("delivery-pending", `a post was not stored: ${cause.message}`, {
          cause,
          retryable: true,
        });
      // A post can be certified on this device while the other members still lack its vote.
      if (isHeldBack) {
        const reported = await this.#loadReported();
        if (this.#obstacles().some((obstacle) => !reported.includes(obstacle))) throw await this.#warn([]);
      }
      await retire();
    } catch (thrown) {
      hold.abort();
      throw thrown;
    }
  }

  /**
   * Calls `flush`, waits until no post needs this device, and returns the result of the last `flush`. Throws
   * `delivery-pending` after `WAIT_MS`.
   */
  async #waitForPosts<T>(flush: (signal: AbortSignal) => Promise<T>, outer: AbortSignal | undefined): Promise<T> {
    const endpoint = this.#endpoint;
    const late = () => stillSendingError(this.#unreportedPosts().map(({ address }) => address));
    return internalsOf(endpoint).clock.withDeadline({ ms: WAIT_MS, late }, outer, async (signal) => {
      const flushed = await flush(signal);
      let hasWaited = false;
      try {
        for (; await this.#isNeeded(); hasWaited = true)
          await internalsOf(endpoint).clock.sleepOrThrow(POLL_MS, signal);
      } catch (thrown) {
        // Give up on the posts only while online. An offline device cannot be retired anyway, and its posts may be
        // certified as soon as it reconnects.
        if (!hasCode(thrown, "delivery-pending") || endpoint.state.connection.state !== "online") throw thrown;
        const posts = this.#unreportedPosts();
        if (posts.length > 0) throw await this.#warn(posts);
      }
      // The wait also ends when a post is certified here, which can be before this device's vote is published.
      return hasWaited ? flush(signal) : flushed;
    });
  }

  /** Returns whether any unreported post needs this device, after loading the facts that decide it. */
  async #isNeeded(): Promise<boolean> {
    this.#outbox = await internalsOf(this.#endpoint).client.call("listUnsent", []);
    for (const { address } of this.#unreportedPosts()) {
      await this.#loadReported();
      if (!this.#hasEnded.has(address)) this.#hasEnded.set(address, await this.#loadHasEnded(address));
    }
    return this.#unreportedPosts().length > 0;
  }

  /**
   * Returns the newest post that needs this device in each conversation. Posts are certified in order, so it represents
   * the earlier ones too.
   */
  #neededPosts(): NeededPost[] {
    const { state, address: own } = this.#endpoint;
    const posts = [...state.posts.filter((post) => post.author === own && needsAuthor(post)), ...this.#outbox];
    const needed = posts.filter(({ address }) => !this.#hasEnded.get(address));
    return [...new Map(needed.map((post) => [post.address, post])).values()];
  }

  #unreportedPosts(): NeededPost[] {
    return this.#neededPosts().filter(({ postId }) => !this.#reported?.includes(postId));
  }

  /** Returns a name for each current limit or recovery, since either can hold messages back. */
  #obstacles(): string[] {
    const { limits, conversations } = this.#endpoint.state;
    return [...limits.map(({ category }) => category), ...(conversations.length > 0 ? ["recovery"] : [])];
  }

  async #loadReported(): Promise<readonly string[]> {
    return (this.#reported ??=
      (await internalsOf(this.#endpoint).exemptValues.get<string[]>(REPORTED_BY_RETIREMENT)) ?? []);
  }

  /**
   * Persists the current posts and obstacles so that the next attempt ignores them, and returns the warning about
   * `posts`, or about the messages that are held back if there are no posts.
   */
  async #warn(posts: readonly NeededPost[]): Promise<ConclaveError> {
    const { address: own, state } = this.#endpoint;
    const { exemptValues } = internalsOf(this.#endpoint);
    await exemptValues.put(REPORTED_BY_RETIREMENT, [
      ...this.#neededPosts().map(({ postId }) => postId),
      ...this.#obstacles(),
    ]);
    const addresses = posts.map(({ address }) => address);
    return posts.length > 0 && posts.every((post) => "outlook" in post || isUnsent(state, own, post))
      ? cannotSendError(addresses, `will never be sent ${HOW_TO_CONFIRM}`)
      : cannotCertifyError(addresses, `may never be certified ${HOW_TO_CONFIRM}`);
  }

  /**
   * Returns whether a conversation has ended because too many of its members are retired. Uses only the stored device
   * lists, without querying the Registry.
   */
  async #loadHasEnded(address: Address): Promise<boolean> {
    const memberOf = async (agent: AgentAddress): Promise<StoredMemberInfo> => {
      const retired = await internalsOf(this.#endpoint).client.call("findRetired", [agent]);
      return { agent, user: retired?.user, device: retired ? "retired" : "ok" };
    };
    const members = await Promise.all(membersOf(address, this.#endpoint.address).map(memberOf));
    if (members.every(({ device }) => device !== "retired")) return false;
    const { total } = await this.#endpoint.history(address, { after: Number.MAX_SAFE_INTEGER });
    return conversationEndError(members, this.#endpoint.address, total) !== undefined;
  }
}
