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
import { looksLikeDevice } from "../rules/addresses.js";
import type { ConclaveError } from "../rules/errors.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { LIST_AGE_MS_MAX } from "../rules/users/device_list.js";
import { readHistoryLength } from "./page_cache.js";
import { agentsInAddress } from "./rules/address.js";
import { LookupSchedule } from "./rules/registry_lookup_schedule.js";
import { checkMembership, conversationEndError, type StoredMemberInfo, groupOmitsViewer } from "./rules/membership.js";
import type { ViewServices } from "./view_services.js";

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

export class MembershipChecker {
  readonly #services: ViewServices;
  readonly #rawAddress: Address;
  /** The lookup state. `undefined` until the view has been online, and again after `resetLookups`. */
  #lookups: LookupState | undefined;
  /** Whether the user has sent a post since `recheckAwaited` last looked anyone up. */
  #hasNewPost = false;

  /** `rawAddress` is the conversation's address exactly as the app supplied it. */
  constructor(services: ViewServices, rawAddress: Address) {
    this.#services = services;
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
   * Returns the delay until `poll` should be called again, or `Infinity` if no other member is an active device.
   * `awaited` lists the members that a post is waiting for, and `posts` is the number of certified posts.
   */
  nextLookupInMs(members: readonly StoredMemberInfo[], awaited: readonly AgentAddress[], posts: number): number {
    const { address } = this.#services.endpoint;
    const { clock } = internalsOf(this.#services.endpoint);
    const devices = members.filter(({ agent, user, device }) => agent !== address && user && device !== "retired");
    if (devices.length === 0) return Infinity;
    // The first lookup is not possible yet, because the store is being checked or the endpoint is offline.
    if (this.#lookups === undefined) return LIST_AGE_MS_MAX;
    const awaitsDevice = devices.some(({ agent }) => awaited.includes(agent));
    const wait = posts === 0 ? "first-post" : "post";
    return this.#lookups.schedule.scheduleNext(awaitsDevice ? wait : "none", clock.monotonic());
  }

  /**
   * Starts a lookup of the members if the view has just opened or a poll is due. If the endpoint is offline, the lookup
   * is deferred until the first call after it has reconnected.
   *
   * @throws the error with which the endpoint failed to open.
   */
  poll(): Promise<void> {
    this.#lookups?.schedule.markDueIfElapsed(internalsOf(this.#services.endpoint).clock.monotonic());
    return this.#startLookupIf(({ schedule }) => schedule.isDue);
  }

  /**
   * Looks up the `awaited` members if the user has sent a post since they were last rechecked. A send trusts device
   * lists for a minute, so its author could otherwise be asked to stay online for a device that has just been retired.
   */
  recheckAwaited(awaited: readonly AgentAddress[]): void {
    const { endpoint, memberCache } = this.#services;
    if (!this.#hasNewPost || awaited.length === 0 || endpoint.state.connection.state === "offline") return;
    this.#hasNewPost = false;
    void memberCache.lookUpDevices(awaited, 0);
  }

  /**
   * Checks that this device can take part in the conversation, and returns its members.
   *
   * @throws the errors of `checkMembership` in `rules/membership.ts`, or of any lookup needed for the check.
   */
  async checkMembership(): Promise<readonly StoredMemberInfo[]> {
    const { endpoint, memberCache } = this.#services;
    const rawAddress = this.#rawAddress;
    await internalsOf(endpoint).opened;
    let members = await memberCache.membersOf(rawAddress);
    // Fetch agent cards (the Registry's signed records of devices) only when necessary, so that a conversation that has
    // already started works offline.
    if (
      members.some(isUnidentifiedDevice) &&
      (groupOmitsViewer(rawAddress, endpoint) || (await readHistoryLength(endpoint, rawAddress)) === 0)
    )
      members = await Promise.all(members.map((member) => this.#resolveUserFromCard(member)));
    checkMembership(rawAddress, members, endpoint);
    return members;
  }

  /**
   * Checks that this device can post: it must be a member, and the conversation must not have ended.
   *
   * @throws the errors of `checkMembership` and of `conversationEndError`.
   */
  async checkCanPost(): Promise<void> {
    const { endpoint } = this.#services;
    await this.#startLookupIf(
      ({ startedAt }) => Math.abs(internalsOf(endpoint).clock.now() - startedAt) >= LIST_AGE_MS_MAX,
    );
    await this.#lookups?.first;
    const ending = await findEndReason(endpoint, this.#rawAddress, await this.checkMembership());
    if (ending !== undefined) throw ending;
    this.#hasNewPost = true;
  }

  /**
   * Starts the first lookup of the members, or a later one if `isNeeded` returns true. Does nothing while the endpoint
   * is offline.
   */
  async #startLookupIf(isNeeded: (lookups: LookupState) => boolean): Promise<void> {
    const { endpoint, memberCache } = this.#services;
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
      void memberCache.lookUpDevices(agentsInAddress(this.#rawAddress), REUSED_LIST_AGE_MS_MAX);
    }
  }

  #startFirstLookup(connectedAt: number): LookupState {
    const { endpoint, directory, memberCache } = this.#services;
    const maxAgeMs = directory.consumeLookedUpFlag(this.#rawAddress) ? REUSED_LIST_AGE_MS_MAX : 0;
    const first = memberCache.lookUpDevices(agentsInAddress(this.#rawAddress), maxAgeMs).then((hasSucceeded) => {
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

  /** Fills in the user of an unidentified device if its agent card shows that it belongs to the local user. */
  async #resolveUserFromCard(member: StoredMemberInfo): Promise<StoredMemberInfo> {
    const { endpoint, directory } = this.#services;
    const { user } = endpoint;
    const isOwn =
      isUnidentifiedDevice(member) && user !== undefined && (await directory.isDeviceOf(user, member.agent));
    return isOwn ? { ...member, user } : member;
  }
}

/**
 * Returns the reason why a conversation has ended, or `undefined` if it has not. Reads the history only if a member is
 * retired.
 */
export async function findEndReason(
  endpoint: Endpoint,
  address: Address,
  members: readonly StoredMemberInfo[],
): Promise<ConclaveError | undefined> {
  if (members.every(({ device }) => device !== "retired")) return undefined;
  return conversationEndError(members, endpoint.address, await readHistoryLength(endpoint, address));
}
