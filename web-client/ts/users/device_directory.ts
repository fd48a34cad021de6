/**
 * A persistent read-through cache of the Registry's device lists, and of the user that each device belongs to. Every
 * reader of a post needs to know whose device wrote it and whether that device is retired, and querying the Registry
 * each time is not feasible. Start at `DeviceDirectory.devices`.
 *
 * The caller chooses the maximum age. Concurrent lookups share one request, and a stale list is served if the Registry
 * fails. Before a device's user is cached, it is checked against the device's *agent card*, the Registry's signed
 * record of it. The cache lives in `Endpoint.values`, the agent's key-value store, whose entries are called *values*.
 */
import type { OwnedStore } from "../store/owned_store.js";
import type { UserLookupResponse, UserRegistry } from "./user_registry.js";
import type { Values } from "../store/key_value_store.js";
import type { Clock } from "../time/clock.js";
import { checkAgentAddress, toUserId, isUserId, looksLikeDevice } from "../rules/addresses.js";
import type { Log } from "../rules/log/log.js";
import { computePrincipalId, deviceUserCacheKey } from "../rules/users/principal.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { AgentAddress, UserAddress } from "../rules/types.js";
import { whenSettled } from "../rules/util/when_settled.js";
import {
  type Device,
  type DeviceList,
  toPublicDevices,
  indicatesErasedUser,
  type ListedDevice,
  withDeviceAccepted,
  mergeRegistryResponse,
} from "../rules/users/device_list.js";
import { checkDevice } from "./rules/author_check.js";
import type { ValueCache } from "./key_value_cache.js";
import { isRegistryUnreachable, RegistryLookups } from "./registry_lookups.js";

/** The key prefix of an index over the stored device lists, which maps each retired device to its user. */
const RETIRED_PREFIX = "users/retired/";

export const LIST_PREFIX = "users/list/";
/**
 * Returns the key of a user's stored device list. The id is escaped because it may contain characters that a key may
 * not.
 */
const deviceListKey = (user: UserAddress): string => LIST_PREFIX + encodeURIComponent(toUserId(user));

/** Returns the user whose device list is stored under `key`, or `undefined` for any other key. */
export const userOfDeviceListKey = (key: string): UserAddress | undefined =>
  key.startsWith(LIST_PREFIX) ? `user:${decodeURIComponent(key.slice(LIST_PREFIX.length))}` : undefined;

const retiredIndexEntries = (user: UserAddress, { devices }: DeviceList) =>
  new Map(devices.flatMap(({ agent, state }) => (state === "retired" ? [[RETIRED_PREFIX + agent, user]] : [])));

/** A user's devices, and whether the list is as fresh as the caller requested. */
export interface DeviceLookupResult {
  readonly devices: readonly Device[];
  readonly isFresh: boolean;
  /** Whether the list is stale because the Registry did not respond, and not because its response was unusable. */
  readonly isUnreachable: boolean;
}

/**
 * The error for a retired device whose user has been erased, so that the Registry no longer reports who it belonged to.
 */
export class ErasedUserError extends ConclaveError {
  constructor(device: AgentAddress) {
    super("unknown-agent", `the user of ${device} was erased`);
  }
}

/**
 * Looks up and caches each user's devices. Stores the Registry's responses, and checks them against the devices' signed
 * agent cards.
 */
export class DeviceDirectory {
  /** Runs the lookups. Other users of the Registry share it, so that one failure starts a common cooldown. */
  readonly lookups: RegistryLookups;
  /** Whether a user's new devices must be accepted by the app (`newDevices: "ask"`). */
  readonly requiresAcceptance: boolean;
  readonly #store: OwnedStore;
  readonly #values: Values;
  readonly #cache: ValueCache;
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #registry: UserRegistry;
  /** The lookups in flight, keyed by the user or device being looked up. */
  readonly #inFlight = new Map<UserAddress | AgentAddress, Promise<DeviceList>>();
  /** The users that have been erased since the endpoint opened, with their devices. */
  readonly #erased = new Map<UserAddress, readonly AgentAddress[]>();

  constructor(store: OwnedStore, registry: UserRegistry, cache: ValueCache, requiresAcceptance: boolean) {
    this.requiresAcceptance = requiresAcceptance;
    this.#store = store;
    this.#values = store.exemptValues;
    this.#cache = cache;
    this.#log = store.log;
    this.#clock = store.clock;
    this.#registry = registry;
    this.lookups = new RegistryLookups(store);
  }

  /**
   * Returns a user's devices. Uses the stored list if it is younger than `maxAgeMs` and includes `wanted`, and queries
   * the Registry otherwise. If the lookup fails, falls back to a stale list unless `maxAgeMs` is 0.
   */
  async devices(user: UserAddress, maxAgeMs: number, wanted?: AgentAddress): Promise<DeviceLookupResult> {
    const stored = await this.#cache.get<DeviceList>(deviceListKey(user));
    const found = (list: DeviceList, isFresh: boolean, isUnreachable = false) => ({
      devices: toPublicDevices(list, user, this.requiresAcceptance),
      isFresh,
      isUnreachable,
    });
    // Retirement is final, so a new lookup could not change the result.
    if (stored?.devices.some(({ agent, state }) => agent === wanted && state === "retired")) return found(stored, true);
    // The caller needs a response that is no older than this call, so it cannot share a lookup already in flight.
    if (maxAgeMs === 0) return found(await this.#refresh(user, wanted), true);
    const isComplete = stored !== undefined && (!wanted || stored.devices.some(({ agent }) => agent === wanted));
    if (isComplete && Math.abs(this.#clock.now() - stored.askedAt) < maxAgeMs) return found(stored, true);
    if (isComplete && this.lookups.isCoolingDown) return found(stored, false, true);
    try {
      const by = isComplete || wanted === undefined ? user : wanted;
      const list = await this.#singleFlight(by, () => this.#refresh(user, wanted));
      // The shared lookup may have been for another device, and can omit `wanted` if the user has more devices than the
      // Registry lists in one response.
      const lacks = wanted !== undefined && !list.devices.some(({ agent }) => agent === wanted);
      return found(lacks ? await this.#refresh(user, wanted) : list, true);
    } catch (thrown) {
      if (isComplete && isLookupFailure(thrown)) return found(stored, false, isRegistryUnreachable(thrown));
      throw thrown;
    }
  }

  /**
   * Queries the Registry, bypassing the cache, and returns the user's most recently used device that can take part in a
   * conversation.
   *
   * @throws `unknown-agent` if there is none.
   */
  async lastUsedDevice(user: UserAddress): Promise<AgentAddress> {
    const askedAt = this.#clock.now();
    const response = await this.#queryRegistry(user);
    const list = await this.#applyResponse(user, undefined, response, askedAt);
    const known = toPublicDevices(list, user, this.requiresAcceptance);
    const devices = response.devices.flatMap(({ agent }) => known.find((device) => device.agent === agent) ?? []);
    const device = devices.find((one) => checkDevice(one) === "ok");
    if (device === undefined) {
      const states = [...new Set(devices.map(checkDevice))].join(" or ");
      const reason = devices.length === 0 ? "has never opened the app" : `has only devices that are ${states}`;
      throw new ConclaveError("unknown-agent", `${user} ${reason}`);
    }
    await this.#requireDeviceOf(user, device.agent);
    return device.agent;
  }

  /**
   * Returns the user that a device belongs to, verified against its signed agent card, or `undefined` if the agent is
   * not a device.
   */
  async userOf(agent: AgentAddress): Promise<UserAddress | undefined> {
    return (await this.#cachedUserOf(agent)) ?? this.#fetchUserOf(agent);
  }

  async #cachedUserOf(agent: AgentAddress): Promise<UserAddress | undefined> {
    if (agent === this.#store.address) return this.#store.user;
    return looksLikeDevice(agent) ? this.storedUserOf(agent) : undefined;
  }

  /** Fetches a device's agent card and its user's device list concurrently, stores the list, and returns the user. */
  async #fetchUserOf(agent: AgentAddress): Promise<UserAddress | undefined> {
    if (agent === this.#store.address || !looksLikeDevice(agent)) return undefined;
    const askedAt = this.#clock.now();
    const response = this.#queryRegistry(agent);
    // The agent card is checked first, and this method may return without awaiting `response`, so prevent an unhandled
    // rejection.
    void whenSettled(response);
    const principal = await this.#registry.getPrincipal(agent);
    if (principal === "") return undefined;
    const { userId, devices } = await response;
    if (indicatesErasedUser(agent, { userId, devices })) throw new ErasedUserError(agent);
    if (!isUserId(userId) || (await computePrincipalId(userId)) !== principal) throw untrustedRegistryError(agent);
    const user: UserAddress = `user:${userId}`;
    await this.#storeList(user, devices, askedAt);
    return this.#isErased(user, [{ agent }]) ? user : this.#values.putIfAbsent(deviceUserCacheKey(agent), user);
  }

  /** Returns a device's details from a list younger than `maxAgeMs`, or `undefined` if the agent is not a device. */
  async deviceOf(agent: AgentAddress, maxAgeMs: number): Promise<Device | undefined> {
    const known = await this.#cachedUserOf(agent);
    const user = known ?? (await this.#fetchUserOf(agent));
    if (user === undefined) return undefined;
    // If the user had to be looked up, the list was fetched along with it and is already fresh.
    const { devices } = await this.devices(user, known === undefined ? Infinity : maxAgeMs, agent);
    return devices.find((device) => device.agent === agent);
  }

  /**
   * Throws `registry-untrusted` unless the signed card of an agent from the Registry's list identifies it
   * as a device of `user`. Caches a successful check.
   */
  async #requireDeviceOf(user: UserAddress, agent: AgentAddress): Promise<void> {
    if ((await this.#values.get(deviceUserCacheKey(agent))) === user) return;
    if (!(await this.#registry.isDeviceOf(user, agent))) throw untrustedRegistryError(agent);
    if (!this.#isErased(user, [{ agent }])) await this.#values.put(deviceUserCacheKey(agent), user);
  }

  /** Marks a user's new device as accepted. */
  async accept(agent: AgentAddress): Promise<void> {
    checkAgentAddress(agent);
    const user = await this.userOf(agent);
    if (user === undefined) throw new ConclaveError("unknown-agent", `${agent} is not a device`);
    await this.devices(user, Infinity, agent);
    await this.#values.update<DeviceList>(deviceListKey(user), (list) => list && withDeviceAccepted(list, agent));
    // In a Durable Object, the messages held back from this device are available only while their conversation is
    // loaded.
    if (this.#store.isLazy)
      this.#store
        .call("load", [agent])
        .catch(this.#log.failureHandler("loading a conversation", { conversation: agent }));
  }

  /** Returns a user's stored devices without querying the Registry. */
  async storedDevices(user: UserAddress): Promise<readonly Device[] | undefined> {
    const list = await this.#cache.get<DeviceList>(deviceListKey(user));
    return list && toPublicDevices(list, user, this.requiresAcceptance);
  }

  /** Returns the device if a stored list shows it as retired. Does not query the Registry. */
  async findRetired(agent: AgentAddress): Promise<Device | undefined> {
    const user = await this.#values.get<UserAddress>(RETIRED_PREFIX + agent);
    return user && (await this.storedDevices(user))?.find((device) => device.agent === agent);
  }

  /**
   * Returns the user that a device belongs to, if its agent card has already been checked. Does not query the Registry.
   */
  storedUserOf(agent: AgentAddress): Promise<UserAddress | undefined> {
    return this.#cache.get<UserAddress>(deviceUserCacheKey(agent));
  }

  /**
   * Marks a user as erased, so that a lookup in flight cannot store their values again, and returns their devices.
   * These are the `listed` ones and all that the store knows, because a restored Registry omits those registered after
   * its backup, and so does any list cached since the restore. Scans the entries of all users.
   */
  async markErased(user: UserAddress, listed: readonly AgentAddress[]): Promise<AgentAddress[]> {
    const devices = new Set([...listed, ...((await this.storedDevices(user)) ?? []).map(({ agent }) => agent)]);
    const prefix = deviceUserCacheKey("");
    for await (const [key, owner] of this.#values.scan<UserAddress>(prefix))
      if (owner === user) devices.add(key.slice(prefix.length) as AgentAddress);
    this.#erased.set(user, [...new Set([...(this.#erased.get(user) ?? []), ...devices])]);
    return [...devices];
  }

  /**
   * Returns whether `user` has been erased since the endpoint opened. A user who has registered a new device since then
   * no longer counts as erased.
   */
  #isErased(user: UserAddress, devices: readonly { readonly agent: AgentAddress }[]): boolean {
    const erased = this.#erased.get(user);
    return erased !== undefined && devices.every(({ agent }) => erased.includes(agent));
  }

  /** Returns whether `agent` is a device of a user who has been erased since the endpoint opened. */
  belongsToErasedUser(agent: string): boolean {
    return [...this.#erased.values()].some((devices) => devices.includes(agent as AgentAddress));
  }

  /** Deletes a user's stored device list, along with its index entries. */
  async forgetUser(user: UserAddress): Promise<void> {
    await this.#values.updateIndexed<DeviceList>(
      deviceListKey(user),
      () => undefined,
      (list) => retiredIndexEntries(user, list),
    );
  }

  /**
   * Fetches and stores a user's device list. If `wanted` is given, looks up by that device, which guarantees that the
   * response includes it however many devices the user has.
   */
  async #refresh(user: UserAddress, wanted: AgentAddress | undefined): Promise<DeviceList> {
    const askedAt = this.#clock.now();
    return this.#applyResponse(user, wanted, await this.#queryRegistry(wanted ?? user), askedAt);
  }

  /** Validates a response from the Registry, stores it, and returns the updated list. */
  async #applyResponse(
    user: UserAddress,
    wanted: AgentAddress | undefined,
    response: UserLookupResponse,
    askedAt: number,
  ) {
    const { userId, devices } = response;
    // If the device's user was erased, store the response with a request time of 0, so that it counts as outdated and
    // only its retirements are applied. The same user id may have new devices by now.
    if (indicatesErasedUser(wanted, { userId, devices })) return this.#storeList(user, devices, 0);
    if (devices.length > 0 && `user:${userId}` !== user) throw untrustedRegistryError(wanted ?? "a device");
    if (wanted !== undefined && !devices.some(({ agent }) => agent === wanted)) throw untrustedRegistryError(wanted);
    return this.#storeList(user, devices, askedAt);
  }

  async #storeList(user: UserAddress, devices: readonly ListedDevice[], askedAt: number): Promise<DeviceList> {
    const mergeResponse = (before: DeviceList | undefined) =>
      mergeRegistryResponse(before, devices, askedAt, this.#clock.now());
    const list = await this.#values.updateIndexed<DeviceList>(
      deviceListKey(user),
      (before) => (before === undefined && this.#isErased(user, devices) ? undefined : mergeResponse(before)),
      (list) => retiredIndexEntries(user, list),
    );
    return list ?? mergeResponse(undefined);
  }

  #queryRegistry(by: UserAddress | AgentAddress): Promise<UserLookupResponse> {
    return this.lookups.run((signal) => this.#registry.lookUp(by, signal));
  }

  /** Runs `ask`, or shares the result of an identical lookup that is already in flight. */
  #singleFlight(by: UserAddress | AgentAddress, ask: () => Promise<DeviceList>): Promise<DeviceList> {
    const asking = this.#inFlight.get(by) ?? ask().finally(() => this.#inFlight.delete(by));
    this.#inFlight.set(by, asking);
    return asking;
  }
}

/**
 * Returns whether an error means that the Registry gave no usable response, as opposed to a store failure or a closed
 * endpoint.
 */
export function isLookupFailure(thrown: unknown): boolean {
  return isRegistryUnreachable(thrown) || hasCode(thrown, "registry-untrusted", "unknown-agent");
}

function untrustedRegistryError(agent: string): ConclaveError {
  return new ConclaveError("registry-untrusted", `the Registry's response does not match the signed card of ${agent}`);
}
