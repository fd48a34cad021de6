/**
 * Caches which user each member device belongs to, and whether the device *counts*, meaning that it is not retired,
 * suspended or awaiting acceptance. A page shows each post under a user's name although its author is one of that
 * user's devices, and must not wait long for the Registry to find out which.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { looksLikeDevice } from "../rules/addresses.js";
import type { EndpointEvent } from "../rules/events.js";
import { errorFields } from "../rules/log/line.js";
import type { Address, AgentAddress, Party, UserAddress } from "../rules/types.js";
import type { Device } from "../rules/users/device_list.js";
import { abortable } from "../rules/util/abort.js";
import { type DeviceDirectory, ErasedUserError } from "../users/device_directory.js";
import type { AuthorChecker } from "../users/author_checker.js";
import { checkDevice, checkAuthorDevice, type DeviceCheck } from "../users/rules/author_check.js";
import { watchDeviceLists } from "../users/watch_device_lists.js";
import type { ChangeNotifier } from "./change_notifier.js";
import { LookupCache } from "./registry_lookup_cache.js";
import { DeviceRecheckScheduler } from "./device_recheck_scheduler.js";
import { agentsInAddress, membersOf } from "./rules/address.js";
import { type StoredMemberInfo, partyOfMember } from "./rules/membership.js";
import type { ShownPost } from "./rules/post_rows.js";

/** The longest that `lookUpDevices` keeps its caller waiting. */
const LOOKUP_TIMEOUT = { ms: 3_000, late: () => new Error("the Registry has not responded yet") };

/** Builds a cache key. Every key starts with the device's address, so that its entries can be invalidated by prefix. */
const cacheKey = (agent: AgentAddress, ...question: unknown[]): string => `${agent} ${question.join(" ")}`;

export class MemberCache {
  readonly #endpoint: Endpoint;
  readonly #directory: DeviceDirectory;
  readonly #authorChecker: AuthorChecker;
  readonly #changes: ChangeNotifier;
  readonly #cache: LookupCache;
  readonly #rechecks: DeviceRecheckScheduler;
  /** The devices that may have cache entries, grouped by user. */
  readonly #devices = new Map<UserAddress, Set<AgentAddress>>();

  constructor(endpoint: Endpoint, directory: DeviceDirectory, authorChecker: AuthorChecker, changes: ChangeNotifier) {
    this.#endpoint = endpoint;
    this.#directory = directory;
    this.#authorChecker = authorChecker;
    this.#changes = changes;
    this.#cache = new LookupCache(endpoint, (key) => this.#notifyChanged((agent) => key.startsWith(cacheKey(agent))));
    this.#rechecks = new DeviceRecheckScheduler(internalsOf(endpoint).clock, (device) =>
      this.#evict(new Set([device])),
    );
  }

  /** Watches the stored device lists, which any tab may update, until the endpoint closes. */
  start(): void {
    const forget = (user: UserAddress): void => this.#evict(this.#devices.get(user) ?? new Set());
    watchDeviceLists(this.#endpoint, this.#directory, forget, () => this.#cache.size > 0 || this.#devices.size > 0);
    void this.#endpoint.closed.then(() => {
      this.#cache.close();
      this.#rechecks.close();
    });
  }

  handleEvent(event: EndpointEvent): void {
    if (event.kind === "connection" && event.state === "online") this.#cache.resume();
  }

  /**
   * Returns a conversation's members according to the stored device lists. Only a device that is in none of them is
   * looked up in the Registry.
   */
  membersOf(address: Address): Promise<StoredMemberInfo[]> {
    return Promise.all(membersOf(address, this.#endpoint.address).map((agent) => this.#getMember(agent)));
  }

  /** Returns the agent's user, or the agent itself if it has none. */
  async resolveParty(agent: AgentAddress): Promise<Party> {
    return partyOfMember(await this.#getMember(agent));
  }

  /**
   * Maps each member that belongs to another user to that user's most recently used device, unless that device is also
   * a member. Does not query the Registry.
   */
  async findNewerDevices(members: readonly StoredMemberInfo[]): Promise<Map<AgentAddress, Device>> {
    const later = new Map<AgentAddress, Device>();
    for (const { agent, user } of members) {
      if (user === undefined || user === this.#endpoint.user) continue;
      // Cache the result, because every entry in the conversation list needs it on each post, and the directory's own
      // cache holds only enough device lists for one large group.
      const read = async () => (await this.#directory.storedDevices(user))?.find(({ isLastUsed }) => isLastUsed);
      const device = await this.#cache.get(cacheKey(agent, "last used"), read);
      if (device && members.every((member) => member.agent !== device.agent)) later.set(agent, device);
    }
    return later;
  }

  /** Returns whether a member's device is retired or idle, according to the stored device lists. */
  async isOutOfUse({ agent, user, device }: StoredMemberInfo): Promise<boolean> {
    const read = async () => user && (await this.#directory.storedDevices(user))?.find((one) => one.agent === agent);
    return device === "retired" || (await this.#cache.get(cacheKey(agent, "listed"), read))?.state === "idle";
  }

  /**
   * Returns whether, according to the stored device lists, every other device in a conversation is in good standing.
   * Used while the store is still being verified at startup, when those lists are the only information available.
   */
  async areCachedDevicesOk(address: Address): Promise<boolean> {
    const isOk = async (agent: AgentAddress): Promise<boolean> => {
      const user = await this.#directory.storedUserOf(agent);
      const devices = user && (await this.#directory.storedDevices(user));
      return checkDevice(devices?.find((device) => device.agent === agent)) === "ok";
    };
    const others = this.#otherDevicesIn(address);
    return (await Promise.all(others.map(isOk))).every(Boolean);
  }

  /** Returns whether a conversation's member is in `blocked`, or belongs to the same user as a blocked device. */
  async hasBlockedMember(address: Address, blocked: readonly AgentAddress[]): Promise<boolean> {
    if (agentsInAddress(address).some((agent) => blocked.includes(agent))) return true;
    for (const device of blocked.length > 0 ? this.#otherDevicesIn(address) : []) {
      const party = await this.resolveParty(device);
      for (const other of blocked) if ((await this.resolveParty(other)) === party) return true;
    }
    return false;
  }

  /**
   * Looks these agents up in the Registry, unless the stored results are newer than `maxAgeMs`. Resolves within three
   * seconds, with `false` if a lookup failed or is still running. Never rejects: a failure leaves the stored device
   * lists unchanged.
   */
  async lookUpDevices(agents: readonly AgentAddress[], maxAgeMs: number): Promise<boolean> {
    const { address } = this.#endpoint;
    const { clock, log } = internalsOf(this.#endpoint);
    const devices = agents.filter((agent) => agent !== address && looksLikeDevice(agent));
    if (devices.length === 0) return true;
    const lookUp = async (agent: AgentAddress): Promise<boolean> => {
      const member = await this.#readMember(agent, maxAgeMs).catch(
        log.failureHandler("looking up a device", { device: agent }),
      );
      // Invalidate the entry now, because the change event for the stored list may arrive after the caller's next read.
      this.#cache.invalidatePrefix(cacheKey(agent, "member"));
      return member !== undefined;
    };
    try {
      const lookUpAll = (signal: AbortSignal) => abortable(Promise.all(devices.map(lookUp)), signal);
      return (await clock.withDeadline(LOOKUP_TIMEOUT, undefined, lookUpAll)).every(Boolean);
    } catch (error) {
      log.debug("device lookup failed, using stored devices", errorFields(error));
      return false;
    }
  }

  /**
   * Returns the posts whose author's device fails the check (for example because it is retired or not yet accepted),
   * each with its result. Once one of a device's posts passes, so do its earlier ones.
   */
  async checkAuthors(address: Address, posts: readonly ShownPost[]): Promise<Map<ShownPost, DeviceCheck>> {
    const checks = new Map<ShownPost, DeviceCheck>();
    // Track certified and uncertified posts separately, so that an author's last certified post is checked even if a
    // later uncertified one has passed. Only the result for a certified post is persisted.
    const cleared = { certified: new Set<AgentAddress>(), announced: new Set<AgentAddress>() };
    const others = this.#otherDevicesIn(address);
    for (const post of posts.toReversed()) {
      if (cleared.certified.size === others.length) break;
      const authors = "position" in post ? cleared.certified : cleared.announced;
      if (authors.has(post.author) || !others.includes(post.author)) continue;
      const check = await this.#checkAuthor(address, post);
      if (check === "ok") authors.add(post.author);
      else checks.set(post, check);
    }
    return checks;
  }

  async #checkAuthor(address: Address, post: ShownPost): Promise<DeviceCheck> {
    const { user, device } = await this.#getMember(post.author);
    if (user === undefined) return device;
    const key = cacheKey(post.author, post.hash, "position" in post && post.position);
    const judging = this.#cache.get(key, async () => {
      const result = await this.#authorChecker.checkDevice(address, post);
      this.#rechecks.recordResult(post.author, result);
      const isLate = result.device === "ok" && device === "retired" && (await this.#followsRetirement(address, post));
      return isLate ? "retired" : result.device;
    });
    // For an uncertified post, return the status from the stored device list without waiting for the Registry. If the
    // lookup started above changes that list, the views reload.
    if (!("position" in post)) return device;
    // Fall back to the stored device list if the Registry does not respond in time.
    return (await judging) ?? device;
  }

  /**
   * Returns whether the backend received a post after its author's device was retired. Such a post can have passed the
   * check, because a device list is trusted for a minute. Both times come from the deployment, so the author can forge
   * neither.
   */
  async #followsRetirement(address: Address, { author, hash }: ShownPost): Promise<boolean> {
    const [receivedAt = -Infinity] = await this.#endpoint.receivedAt(address, [hash]);
    return receivedAt > ((await this.#directory.findRetired(author))?.retiredAt ?? Infinity);
  }

  async #getMember(agent: AgentAddress): Promise<StoredMemberInfo> {
    const endpoint = this.#endpoint;
    if (agent === endpoint.address)
      return { agent, user: endpoint.user, device: endpoint.state.connection.reason === "retired" ? "retired" : "ok" };
    if (!looksLikeDevice(agent)) return { agent, user: undefined, device: "ok" };
    const member = await this.#cache.get(cacheKey(agent, "member"), () => this.#readMember(agent, Infinity));
    return (
      member ?? {
        agent,
        user: undefined,
        device: checkAuthorDevice({ kind: "unknown", requiresAcceptance: this.#directory.requiresAcceptance }),
      }
    );
  }

  async #readMember(agent: AgentAddress, maxAgeMs: number): Promise<StoredMemberInfo> {
    try {
      const device = await this.#directory.deviceOf(agent, maxAgeMs);
      if (device === undefined) return { agent, user: undefined, device: "ok" };
      this.#devices.set(device.user, (this.#devices.get(device.user) ?? new Set()).add(agent));
      return { agent, user: device.user, device: checkDevice(device) };
    } catch (thrown) {
      if (thrown instanceof ErasedUserError) return { agent, user: undefined, device: "retired" };
      throw thrown;
    }
  }

  #otherDevicesIn(address: Address): AgentAddress[] {
    return agentsInAddress(address).filter((agent) => agent !== this.#endpoint.address && looksLikeDevice(agent));
  }

  /** Evicts the cache entries for these devices, and makes the views that show them reload. */
  #evict(devices: ReadonlySet<AgentAddress>): void {
    for (const agent of devices) this.#cache.invalidatePrefix(cacheKey(agent));
    this.#notifyChanged((agent) => devices.has(agent));
  }

  #notifyChanged(hasChanged: (agent: AgentAddress) => boolean): void {
    this.#changes.notify((address) => agentsInAddress(address).some(hasChanged));
  }
}
