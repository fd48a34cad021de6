/**
 * Checks the members' device lists before a post is stored. A conversation's members are a fixed set of devices: once
 * too many of them are retired, the conversation has *ended* and a new post would wait forever, and a post from another
 * of the user's devices would start a different conversation.
 *
 * The lists are refreshed when the view opens, when the user sends a post, when that post has to wait, and on a
 * `LookupSchedule`. Only the lookup on opening delays a send (decision 0067).
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { canonicalAddress, looksLikeDevice } from "../rules/addresses.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { LIST_AGE_MS_MAX } from "../rules/users/device_list.js";
import { agentsInAddress } from "../conversations/rules/address.js";
import { LookupSchedule } from "./rules/registry_lookup_schedule.js";
import {
  checkMembership,
  conversationEndError,
  type StoredMemberInfo,
  groupOmitsViewer,
} from "../conversations/rules/membership.js";
import type { ConversationStatus } from "../conversations/rules/served.js";

/** The maximum age at which a refresh reuses a device list fetched by another view or tab. */
const REUSED_LIST_AGE_MS_MAX = LIST_AGE_MS_MAX / 2;

/** The state of a view's Registry lookups since it opened. */
interface LookupState {
  readonly schedule: LookupSchedule;
  /** Resolves when the first lookup has succeeded, failed or timed out. */
  readonly first: Promise<void>;
  /**
   * Set if the first lookup failed, to the connection's `since` timestamp at that time, so that the lookup is retried
   * when the connection state changes. Cleared once it has been retried.
   */
  failedOnConnection: number | undefined;
  /** When the latest lookup started. Uses the wall clock, because the monotonic clock stops while a laptop sleeps. */
  startedAt: number;
}

/** Returns whether a member is a device whose user the Registry has not identified. */
const isUnidentifiedDevice = ({ agent, user, device }: StoredMemberInfo): boolean =>
  looksLikeDevice(agent) && user === undefined && device !== "retired";

/** The address whose users `addressWith` has looked up most recently, for each endpoint. */
const lookedUp = /* @__PURE__ */ new WeakMap<object, Address>();

/**
 * Records that `addressWith` has just looked up the users of an address, so that its view can skip its first lookup.
 */
export const markLookedUp = (endpoint: Endpoint, address: Address): void =>
  void lookedUp.set(internalsOf(endpoint), address);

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

  /** Treats the view as newly opened: its next lookup ignores the stored lists, and a send waits for it. */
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
  async checkMembership(): Promise<ConversationStatus> {
    const endpoint = this.#endpoint;
    const rawAddress = this.#rawAddress;
    const status = await internalsOf(endpoint).client.call("conversationStatus", [
      canonicalAddress(rawAddress, endpoint.address),
    ]);
    let { members } = status;
    // Fetch agent cards (the Registry's signed records of devices) only when necessary, so that a conversation that has
    // already started works offline.
    if (members.some(isUnidentifiedDevice) && (groupOmitsViewer(rawAddress, endpoint) || status.total === 0))
      members = await Promise.all(members.map((member) => this.#resolveUserFromCard(member)));
    checkMembership(rawAddress, members, endpoint);
    return { ...status, members };
  }

  /**
   * Checks that this device can post: it must be a member, and the conversation must not have ended.
   *
   * @throws the errors of `checkMembership` and of `conversationEndError`.
   */
  async checkCanPost(): Promise<ConversationStatus> {
    const endpoint = this.#endpoint;
    await this.#startLookupIf(
      ({ startedAt }) => Math.abs(internalsOf(endpoint).clock.now() - startedAt) >= LIST_AGE_MS_MAX,
    );
    await this.#lookups?.first;
    const status = await this.checkMembership();
    const ending = conversationEndError(status.members, endpoint.address, status.total);
    if (ending !== undefined) throw ending;
    this.#hasNewPost = true;
    return status;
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
    const isLookedUp =
      lookedUp.get(internalsOf(endpoint)) === this.#rawAddress && lookedUp.delete(internalsOf(endpoint));
    const maxAgeMs = isLookedUp ? REUSED_LIST_AGE_MS_MAX : 0;
    const first = this.#lookUp(agentsInAddress(this.#rawAddress), maxAgeMs).then((hasSucceeded) => {
      if (!hasSucceeded) lookups.failedOnConnection = connectedAt;
    });
    const lookups: LookupState = {
      schedule: new LookupSchedule(internalsOf(endpoint).clock.monotonic()),
      first,
      failedOnConnection: undefined,
      startedAt: internalsOf(endpoint).clock.now(),
    };
    return lookups;
  }

  /** See `MemberCache.lookUpDevices`. Never rejects. */
  #lookUp(agents: readonly AgentAddress[], maxAgeMs: number): Promise<boolean> {
    // Expected: the endpoint has ended or paused, which the caller's next call or the snapshot reports.
    return internalsOf(this.#endpoint)
      .client.call("lookUpMembers", [[...agents], maxAgeMs])
      .catch(() => false);
  }

  /** Fills in the user of an unidentified device if its agent card shows that it belongs to the local user. */
  async #resolveUserFromCard(member: StoredMemberInfo): Promise<StoredMemberInfo> {
    const endpoint = this.#endpoint;
    const { user } = endpoint;
    const isOwn =
      isUnidentifiedDevice(member) &&
      user !== undefined &&
      (await internalsOf(endpoint).userRegistry.isDeviceOf(user, member.agent));
    return isOwn ? { ...member, user } : member;
  }
}
