/**
 * Caches which user each member device belongs to, and whether the device *counts*, meaning that it is not retired,
 * suspended or awaiting acceptance. A page shows each post under a user's name although its author is one of that
 * user's devices, and must not wait long for the Registry to find out which.
 */
import { looksLikeDevice } from "../rules/addresses.js";
import { errorFields } from "../rules/log/line.js";
import type { Address, AgentAddress, Party, UserAddress } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import type { OwnedStore } from "../store/owned_store.js";
import { SUSPENDED_PREFIX } from "../users/agent_suspensions.js";
import { ErasedUserError } from "../users/device_directory.js";
import { type AuthoredPost, checkDevice, checkAuthorDevice, type DeviceCheck } from "../users/rules/author_check.js";
import { watchDeviceLists } from "../users/watch_device_lists.js";
import type { Users } from "../users/users.js";
import { LookupCache } from "./registry_lookup_cache.js";
import { DeviceRecheckScheduler } from "./device_recheck_scheduler.js";
import { type AddressFilter, agentsInAddress, membersOf } from "./rules/address.js";
import { type StoredMemberInfo, partyOfMember } from "./rules/membership.js";
import type { NewerDevice } from "./rules/served.js";

/** The longest that `lookUpDevices` keeps its caller waiting. */
const LOOKUP_TIMEOUT = { ms: 3_000, late: () => new Error("the Registry has not responded yet") };

/** Builds a cache key. Every key starts with the device's address, so that its entries can be invalidated by prefix. */
const cacheKey = (agent: AgentAddress, ...question: unknown[]): string => `${agent} ${question.join(" ")}`;

/** The fields of a post that are needed to check its author. */
type CheckedPost = AuthoredPost & { readonly hash: string };

export class MemberCache {
  /** Increases whenever a result of this cache may have changed. */
  version = 0;
  readonly #store: OwnedStore;
  readonly #users: Users;
  readonly #onChange: (affected: AddressFilter) => void;
  readonly #cache: LookupCache;
  readonly #rechecks: DeviceRecheckScheduler;
  /** The devices that may have cache entries, grouped by user. */
  readonly #devices = new Map<UserAddress, Set<AgentAddress>>();

  /** `onChange` is called with the conversations whose members or device checks may have changed. */
  constructor(store: OwnedStore, users: Users, onChange: (affected: AddressFilter) => void) {
    this.#store = store;
    this.#users = users;
    this.#onChange = onChange;
    this.#cache = new LookupCache(store, (key) => this.#notifyChanged((agent) => key.startsWith(cacheKey(agent))));
    this.#rechecks = new DeviceRecheckScheduler(store.clock, (device) => this.#evict(new Set([device])));
    const review = watchDeviceLists(
      (user) => users.directory.storedDevices(user),
      (user) => this.#evict(this.#devices.get(user) ?? new Set()),
      store.log,
    );
    store.listen((event) => {
      if (event.kind === "connection" && event.state === "online") this.#cache.resume();
      if (event.kind !== "value") return;
      if (event.key.startsWith(SUSPENDED_PREFIX))
        this.#evict(new Set([event.key.slice(SUSPENDED_PREFIX.length) as AgentAddress]));
      else if (this.#devices.size > 0) void review(event.key);
    });
    void store.closed.then(() => {
      this.#cache.close();
      this.#rechecks.close();
    });
  }

  /**
   * Returns a conversation's members according to the stored device lists. Only a device that is in none of them is
   * looked up in the Registry.
   */
  membersOf(address: Address): Promise<StoredMemberInfo[]> {
    return Promise.all(membersOf(address, this.#store.address).map((agent) => this.#getMember(agent)));
  }

  /** Like `membersOf`, but never uses the network. A device that is in no stored list counts, and has no user. */
  storedMembersOf(address: Address): Promise<StoredMemberInfo[]> {
    const read = async (agent: AgentAddress): Promise<StoredMemberInfo> => {
      const isKnown =
        agent === this.#store.address || (looksLikeDevice(agent) && (await this.#users.directory.storedUserOf(agent)));
      return isKnown ? this.#getMember(agent) : { agent, user: undefined, device: "ok" };
    };
    return Promise.all(membersOf(address, this.#store.address).map(read));
  }

  /** Returns the agent's user, or the agent itself if it has none. */
  async resolveParty(agent: AgentAddress): Promise<Party> {
    return partyOfMember(await this.#getMember(agent));
  }

  /** Returns the members whose users, other than the local one, have since used another device. Makes no lookup. */
  async findNewerDevices(members: readonly StoredMemberInfo[]): Promise<NewerDevice[]> {
    const newer: NewerDevice[] = [];
    for (const { agent, user, device: check } of members) {
      if (user === undefined || user === this.#store.user) continue;
      // Cache the list, because every entry in the conversation list needs it on each post, and the directory's own
      // cache holds only enough device lists for one large group.
      const devices = await this.#cache.get(cacheKey(agent, "list"), () => this.#users.directory.storedDevices(user));
      const device = devices?.find(({ isLastUsed }) => isLastUsed);
      if (device === undefined || members.some((member) => member.agent === device.agent)) continue;
      const isIdle = devices?.some((one) => one.agent === agent && one.state === "idle") === true;
      newer.push({ agent, device, isOutOfUse: check === "retired" || isIdle });
    }
    return newer;
  }

  /**
   * Returns whether every other member of a conversation is stored as being in good standing. Used while the store is
   * still being verified at startup, when nothing can be looked up.
   */
  async areStoredAsOk(address: Address): Promise<boolean> {
    const { directory, suspensions } = this.#users;
    const isOk = async (agent: AgentAddress): Promise<boolean> => {
      if (!looksLikeDevice(agent)) return !(await suspensions.isStoredAsSuspended(agent));
      const user = await directory.storedUserOf(agent);
      const devices = user && (await directory.storedDevices(user));
      return checkDevice(devices?.find((device) => device.agent === agent)) === "ok";
    };
    return (await Promise.all(this.#othersIn(address).map(isOk))).every(Boolean);
  }

  /** Returns whether a conversation's member is in `blocked`, or belongs to the same user as a blocked device. */
  async hasBlockedMember(address: Address, blocked: readonly AgentAddress[]): Promise<boolean> {
    if (agentsInAddress(address).some((agent) => blocked.includes(agent))) return true;
    for (const device of blocked.length > 0 ? this.#othersIn(address).filter(looksLikeDevice) : []) {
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
    const { address, clock, log } = this.#store;
    const devices = agents.filter((agent) => agent !== address);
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
  async checkAuthors<P extends CheckedPost>(address: Address, posts: readonly P[]): Promise<Map<P, DeviceCheck>> {
    const checks = new Map<P, DeviceCheck>();
    const checkUntilOk = async (newestFirst: readonly P[]): Promise<void> => {
      for (const post of newestFirst) {
        const check = await this.#checkAuthor(address, post);
        if (check === "ok") return;
        checks.set(post, check);
      }
    };
    // Check the authors concurrently, because each may cost a round trip. An author's last certified post is checked
    // even if a later uncertified one passes, because only the result for a certified post is persisted.
    const runs = this.#othersIn(address).flatMap((agent) => {
      const own = posts.filter(({ author }) => author === agent).reverse();
      return [own.filter((post) => "position" in post), own.filter((post) => !("position" in post))];
    });
    await Promise.all(runs.map(checkUntilOk));
    return checks;
  }

  async #checkAuthor(address: Address, post: CheckedPost): Promise<DeviceCheck> {
    const { user, device } = await this.#getMember(post.author);
    if (user === undefined && looksLikeDevice(post.author)) return device;
    const key = cacheKey(post.author, post.hash, "position" in post && post.position);
    const judging = this.#cache.get(key, async () => {
      const result = await this.#users.checker.checkDevice(address, post);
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
  async #followsRetirement(address: Address, { author, hash }: CheckedPost): Promise<boolean> {
    const [receivedAt = 0] = await this.#store.call("arrivals", [address, [hash]]);
    return receivedAt > ((await this.#users.directory.findRetired(author))?.retiredAt ?? Infinity);
  }

  async #getMember(agent: AgentAddress): Promise<StoredMemberInfo> {
    const store = this.#store;
    if (agent === store.address)
      return { agent, user: store.user, device: store.state.connection.reason === "retired" ? "retired" : "ok" };
    const member = await this.#cache.get(cacheKey(agent, "member"), () => this.#readMember(agent, Infinity));
    return (
      member ?? {
        agent,
        user: undefined,
        device: checkAuthorDevice({
          kind: "unknown",
          requiresAcceptance: looksLikeDevice(agent) && this.#users.directory.requiresAcceptance,
        }),
      }
    );
  }

  async #readMember(agent: AgentAddress, maxAgeMs: number): Promise<StoredMemberInfo> {
    if (!looksLikeDevice(agent)) {
      const { suspensions } = this.#users;
      // Only a post reveals that an agent has been suspended, but the suspension can be lifted without one.
      const wasSuspended = await suspensions.isStoredAsSuspended(agent);
      const isSuspended =
        wasSuspended && (maxAgeMs === Infinity || (await suspensions.check(agent, maxAgeMs)).isSuspended);
      return { agent, user: undefined, device: isSuspended ? "suspended" : "ok" };
    }
    try {
      const device = await this.#users.directory.deviceOf(agent, maxAgeMs);
      if (device === undefined) return { agent, user: undefined, device: "ok" };
      this.#devices.set(device.user, (this.#devices.get(device.user) ?? new Set()).add(agent));
      return { agent, user: device.user, device: checkDevice(device) };
    } catch (thrown) {
      if (thrown instanceof ErasedUserError) return { agent, user: undefined, device: "retired" };
      throw thrown;
    }
  }

  #othersIn(address: Address): AgentAddress[] {
    return agentsInAddress(address).filter((agent) => agent !== this.#store.address);
  }

  /** Evicts the cache entries for these devices, and makes the views that show them reload. */
  #evict(devices: ReadonlySet<AgentAddress>): void {
    for (const agent of devices) this.#cache.invalidatePrefix(cacheKey(agent));
    this.#notifyChanged((agent) => devices.has(agent));
  }

  #notifyChanged(hasChanged: (agent: AgentAddress) => boolean): void {
    this.version += 1;
    this.#onChange((address) => agentsInAddress(address).some(hasChanged));
  }
}
