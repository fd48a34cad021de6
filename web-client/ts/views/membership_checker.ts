/**
 * Keeps the members' device lists fresh for a view. A conversation's members are a fixed set of devices: once
 * too many of them are retired, the conversation has *ended* and a new post would wait forever, and a post from another
 * of the user's devices would start a different conversation.
 *
 * The lists are refreshed when the view opens, when the user sends a post, when that post has to wait, and on a
 * `LookupSchedule`. Only the lookup on opening delays a post (decision 0067).
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { canonicalAddress } from "../rules/addresses.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { LIST_AGE_MS_MAX } from "../rules/users/device_list.js";
import { agentsInAddress } from "../conversations/rules/address.js";
import { LookupSchedule } from "./rules/registry_lookup_schedule.js";
import { groupOmitsViewer, type StoredMemberInfo } from "../conversations/rules/membership.js";
import type { ConversationStatus } from "../conversations/rules/served.js";

/** The maximum age at which a refresh reuses a device list fetched by another view or tab. */
const REUSED_LIST_AGE_MS_MAX = LIST_AGE_MS_MAX / 2;

/** The state of a view's Registry lookups since it opened. */
interface LookupState {
  readonly schedule: LookupSchedule;
  /**
   * Set if the first lookup failed, to the connection's `since` timestamp at that time, so that the lookup is retried
   * when the connection state changes. Cleared once it has been retried.
   */
  failedOnConnection: number | undefined;
  /** When the latest lookup started. Uses the wall clock, because the monotonic clock stops while a laptop sleeps. */
  startedAt: number;
}

/** How long after its first use a lookup by `addressWith` counts, because a chat may open the same view again. */
const REOPEN_MS = 2_000;

/** The address whose users `addressWith` has looked up most recently, and when a view first relied on that. */
const lookedUp = /* @__PURE__ */ new WeakMap<object, { readonly address: Address; usedAt?: number }>();

/**
 * Records that `addressWith` has just looked up the users of an address, so that its view can skip its first lookup.
 */
export const markLookedUp = (endpoint: Endpoint, address: Address): void =>
  void lookedUp.set(internalsOf(endpoint), { address });

export class MembershipChecker {
  readonly #endpoint: Endpoint;
  readonly #rawAddress: Address;
  /** The lookup state. `undefined` until the view has been online, and again after `resetLookups`. */
  #lookups: LookupState | undefined;
  /** Whether the user has sent a post since `recheckAwaited` last looked anyone up. */
  #hasNewPost = false;

  /** `rawAddress` is the conversation's address exactly as the app supplied it. */
  constructor(endpoint: Endpoint, rawAddress: Address) {
    this.#endpoint = endpoint;
    this.#rawAddress = rawAddress;
  }

  /** Treats the view as newly opened: its next lookup ignores the stored lists, and new posts wait for it. */
  resetLookups(): void {
    this.#lookups = undefined;
  }

  /** Makes the next `poll` look the members up, even if that is not due yet. */
  requestLookup(): void {
    this.#lookups?.schedule.markDue();
  }

  /**
   * Returns the delay until `poll` should be called again, or `Infinity` if no other member needs polling.
   * `awaited` lists the members that a post is waiting for, and `posts` is the number of certified posts.
   */
  nextLookupInMs(members: readonly StoredMemberInfo[], awaited: readonly AgentAddress[], posts: number): number {
    const { address } = this.#endpoint;
    const { clock } = internalsOf(this.#endpoint);
    // Poll an agent that is not a device only while it is suspended. A post reveals a suspension, but not its end.
    const isPolled = ({ user, device }: StoredMemberInfo): boolean =>
      user ? device !== "retired" : device === "suspended";
    const polled = members.filter((member) => member.agent !== address && isPolled(member));
    if (polled.length === 0) return Infinity;
    // The first lookup is not possible yet, because the store is being checked or the endpoint is offline.
    if (this.#lookups === undefined) return LIST_AGE_MS_MAX;
    const isAwaited = polled.some(({ agent }) => awaited.includes(agent));
    const wait = posts === 0 ? "first-post" : "post";
    return this.#lookups.schedule.scheduleNext(isAwaited ? wait : "none", clock.monotonic());
  }

  /**
   * Starts a lookup of the members if the view has just opened or a poll is due. If the endpoint is offline, the lookup
   * is deferred until the first call after it has reconnected.
   *
   * @throws the error with which the endpoint failed to open.
   */
  poll(): Promise<void> {
    this.#lookups?.schedule.markDueIfElapsed(internalsOf(this.#endpoint).clock.monotonic());
    return this.#startLookupIf(({ schedule }) => schedule.isDue);
  }

  /**
   * Looks up the `awaited` members if the user has sent a post since they were last rechecked. A send trusts device
   * lists for a minute, so its author could otherwise be asked to stay online for a device that has just been retired.
   */
  recheckAwaited(awaited: readonly AgentAddress[]): void {
    const endpoint = this.#endpoint;
    if (!this.#hasNewPost || awaited.length === 0 || endpoint.state.connection.state === "offline") return;
    this.#hasNewPost = false;
    void this.#lookUp(awaited, 0);
  }

  /**
   * Checks that this device can take part in the conversation, and returns its status.
   *
   * @throws the errors of `checkMembership` in `rules/membership.ts`, or of any lookup needed for the check.
   */
  checkMembership(): Promise<ConversationStatus> {
    return internalsOf(this.#endpoint).client.call("checkMembership", [this.#rawAddress]);
  }

  /**
   * Starts any lookup that a new post needs, without waiting for it. The outbox checks the members, but knows only the
   * canonical address, so a link to a group that omits this device is checked here.
   *
   * @throws the errors of `checkMembership`.
   */
  async prepareToPost(): Promise<void> {
    const endpoint = this.#endpoint;
    await this.#startLookupIf(
      ({ startedAt }) => Math.abs(internalsOf(endpoint).clock.now() - startedAt) >= LIST_AGE_MS_MAX,
    );
    if (groupOmitsViewer(this.#rawAddress, endpoint) && agentsInAddress(this.#rawAddress).length > 1)
      await this.checkMembership();
    this.#hasNewPost = true;
  }

  /** Stops relying on the lookup by `addressWith`, so that a view that is opened for the next post makes its own. */
  onPostStored(): void {
    const internals = internalsOf(this.#endpoint);
    if (lookedUp.get(internals)?.usedAt !== undefined) lookedUp.delete(internals);
  }

  /**
   * Starts the first lookup of the members, or a later one if `isNeeded` returns true. Does nothing while the endpoint
   * is offline.
   */
  async #startLookupIf(isNeeded: (lookups: LookupState) => boolean): Promise<void> {
    const endpoint = this.#endpoint;
    // The Registry's response cannot be stored until the endpoint is open.
    await internalsOf(endpoint).opened;
    const { state, since } = endpoint.state.connection;
    if (state === "offline") return;
    const lookups = this.#lookups;
    const isRetry = lookups?.failedOnConnection !== undefined && lookups.failedOnConnection !== since;
    if (lookups === undefined || isRetry) {
      this.#lookups = this.#startFirstLookup(since);
    } else if (isNeeded(lookups)) {
      lookups.startedAt = internalsOf(endpoint).clock.now();
      if (state === "online") lookups.failedOnConnection = undefined;
      lookups.schedule.recordLookup(internalsOf(endpoint).clock.monotonic());
      void this.#lookUp(agentsInAddress(this.#rawAddress), REUSED_LIST_AGE_MS_MAX);
    }
  }

  #startFirstLookup(connectedAt: number): LookupState {
    const endpoint = this.#endpoint;
    const last = lookedUp.get(internalsOf(endpoint));
    const now = internalsOf(endpoint).clock.now();
    const isLookedUp = last?.address === this.#rawAddress && Math.abs(now - (last.usedAt ??= now)) < REOPEN_MS;
    const maxAgeMs = isLookedUp ? REUSED_LIST_AGE_MS_MAX : 0;
    const address = canonicalAddress(this.#rawAddress, endpoint.address);
    void this.#lookUp(agentsInAddress(this.#rawAddress), maxAgeMs, address).then((hasSucceeded) => {
      if (!hasSucceeded) lookups.failedOnConnection = connectedAt;
    });
    const lookups: LookupState = {
      schedule: new LookupSchedule(internalsOf(endpoint).clock.monotonic()),
      failedOnConnection: undefined,
      startedAt: now,
    };
    return lookups;
  }

  /** See `MemberCache.lookUpDevices`. The posts to `holdsBack` wait for it. Never rejects. */
  #lookUp(agents: readonly AgentAddress[], maxAgeMs: number, holdsBack?: Address): Promise<boolean> {
    // Expected: the endpoint has ended or paused, which the caller's next call or the snapshot reports.
    return internalsOf(this.#endpoint)
      .client.call("lookUpMembers", [[...agents], maxAgeMs, holdsBack])
      .catch(() => false);
  }
}
