/**
 * A post's author can be a user's device, and each reader must know whose it is and whether it is retired. The Registry cannot be asked
 * each time. So this is a persistent read-through cache of its device lists, and of each device's user. Start at `Directory.devices`.
 *
 * The caller chooses the maximum age. Concurrent lookups share one request, and a stale list is served if the Registry fails. A device's
 * user is checked against its *card*, the Registry's signed record of that device, before it is cached. The cache is in `Endpoint.values`,
 * the agent's key-value store, whose entries are called *values*.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { UserAnswer } from "../endpoint/user_registry.js";
import type { Values } from "../endpoint/values.js";
import type { Clock } from "../time/clock.js";
import { checkAgent, idOf, isUserId, looksLikeDevice } from "../rules/addresses.js";
import type { Log } from "../rules/log/log.js";
import { principalOf, userKey } from "../rules/users/principal.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { Address, AgentAddress, UserAddress } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { settlementOf } from "../rules/util/settlement.js";
import {
  type Device,
  type DeviceList,
  devicesOf,
  isOfErasedUser,
  type ListedDevice,
  withAccepted,
  withAnswer,
} from "../rules/users/device_list.js";
import type { ValueCache } from "./value_cache.js";

/** The longest wait for an answer, including the waits at a rate limit. */
const LOOKUP_LIMIT = { ms: 10_000, late: () => new Error("no answer in time") };
/** For this long after a failed lookup, stored answers are used without a new attempt. A view checks many posts at once. */
const COOLDOWN_MS = 10_000;

/** An index of the lists: the user of each retired device. */
const RETIRED = "users/retired/";

const LIST = "users/list/";
/** A user id may contain any character, and a value's key may not. */
const listKey = (user: UserAddress): string => LIST + encodeURIComponent(idOf(user));

/** The user whose list a value is, or `undefined` for any other value. */
export const userOfKey = (key: string): UserAddress | undefined =>
  key.startsWith(LIST) ? `user:${decodeURIComponent(key.slice(LIST.length))}` : undefined;

const retiredEntriesOf = (user: UserAddress, { devices }: DeviceList) =>
  new Map(devices.flatMap(({ agent, state }) => (state === "retired" ? [[RETIRED + agent, user]] : [])));

/** Some devices, and whether the answer was as fresh as the caller wanted. */
export interface FoundDevices {
  readonly devices: readonly Device[];
  readonly isFresh: boolean;
}

/** A device is retired, and the Registry no longer says whose it was. */
export class ErasedUser extends ConclaveError {
  constructor(device: AgentAddress) {
    super("unknown-agent", `the user of ${device} was erased`);
  }
}

/** Knows each user's devices. It stores the Registry's answers, and checks them against the devices' signed cards. */
export class Directory {
  readonly #endpoint: Endpoint;
  readonly #values: Values;
  readonly #cache: ValueCache;
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #registry: Endpoint["userRegistry"];
  readonly #closed: AbortSignal;
  /** The lookups in flight, by the user or device that they ask for. */
  readonly #inFlight = new Map<UserAddress | AgentAddress, Promise<DeviceList>>();
  /** The users who were erased since the endpoint opened, with their devices. */
  readonly #erased = new Map<UserAddress, readonly AgentAddress[]>();
  /** When a lookup last failed. The cooldown begins there. */
  #failedAt = -Infinity;
  /** See `noteLookedUp`. */
  #lookedUp: Address | undefined;

  /** `closed` ends the lookups. */
  constructor(endpoint: Endpoint, cache: ValueCache, closed: AbortSignal) {
    this.#endpoint = endpoint;
    // The store's quota never refuses these writes, because work that has begun may need a lookup to end.
    this.#values = endpoint.exemptValues;
    this.#cache = cache;
    this.#log = endpoint.log;
    this.#clock = endpoint.clock;
    this.#registry = endpoint.userRegistry;
    this.#closed = closed;
  }

  /** Whether new devices wait for the app. */
  get asks(): boolean {
    return this.#registry.asksAboutNewDevices;
  }

  /**
   * Returns a user's devices, from the values if they are younger than `maxAgeMs` and include `wanted`. After a failed lookup an
   * older answer will do, unless `maxAgeMs` is 0.
   */
  async devices(user: UserAddress, maxAgeMs: number, wanted?: AgentAddress): Promise<FoundDevices> {
    const stored = await this.#cache.get<DeviceList>(listKey(user));
    const found = (list: DeviceList, isFresh: boolean) => ({ devices: devicesOf(list, user, this.asks), isFresh });
    // Retiring is final, so no answer can change it.
    if (stored?.devices.some(({ agent, state }) => agent === wanted && state === "retired")) return found(stored, true);
    // A fresh answer must not be older than this call, so it cannot be shared.
    if (maxAgeMs === 0) return found(await this.#refresh(user, wanted), true);
    const isComplete = stored !== undefined && (!wanted || stored.devices.some(({ agent }) => agent === wanted));
    if (isComplete && Math.abs(this.#clock.now() - stored.askedAt) < maxAgeMs) return found(stored, true);
    if (isComplete && this.#isCoolingDown()) return found(stored, false);
    try {
      const by = isComplete || wanted === undefined ? user : wanted;
      const list = await this.#singleFlight(by, () => this.#refresh(user, wanted));
      // The shared lookup may have been about another device, of more than the Registry lists at once.
      const lacks = wanted !== undefined && !list.devices.some(({ agent }) => agent === wanted);
      return found(lacks ? await this.#refresh(user, wanted) : list, true);
    } catch (thrown) {
      if (isComplete && isLookupFailure(thrown)) return found(stored, false);
      throw thrown;
    }
  }

  /** Asks the Registry now, and returns a user's devices in its order: the one that was used last comes first. */
  async byLastUse(user: UserAddress): Promise<Device[]> {
    const askedAt = this.#clock.now();
    const answer = await this.#ask(user);
    const devices = devicesOf(await this.#take(user, undefined, answer, askedAt), user, this.asks);
    return answer.devices.flatMap(({ agent }) => devices.find((device) => device.agent === agent) ?? []);
  }

  /** `addressWith` has just looked up the users of this address, so its view need not begin with the same lookup. Only the last is kept. */
  noteLookedUp(address: Address): void {
    this.#lookedUp = address;
  }

  /** Whether `noteLookedUp` has named this address. It says so only once. */
  takeLookedUp(address: Address): boolean {
    if (this.#lookedUp !== address) return false;
    this.#lookedUp = undefined;
    return true;
  }

  /** Returns the user whose id matches an agent's signed card, or `undefined` if the agent is no device. */
  async userOf(agent: AgentAddress): Promise<UserAddress | undefined> {
    return (await this.#knownUserOf(agent)) ?? this.#askForUserOf(agent);
  }

  async #knownUserOf(agent: AgentAddress): Promise<UserAddress | undefined> {
    if (agent === this.#endpoint.address) return this.#endpoint.user;
    return looksLikeDevice(agent) ? this.storedUserOf(agent) : undefined;
  }

  /** Asks for a device's card and for its user's list in one trip, and stores the list. */
  async #askForUserOf(agent: AgentAddress): Promise<UserAddress | undefined> {
    if (agent === this.#endpoint.address || !looksLikeDevice(agent)) return undefined;
    const askedAt = this.#clock.now();
    const answer = this.#ask(agent);
    // The card decides first, so the answer may never be read.
    void settlementOf(answer);
    const principal = await this.#registry.principalOf(agent);
    if (principal === "") return undefined;
    const { userId, devices } = await answer;
    if (isOfErasedUser(agent, { userId, devices })) throw new ErasedUser(agent);
    if (!isUserId(userId) || (await principalOf(userId)) !== principal) throw untrusted(agent);
    const user: UserAddress = `user:${userId}`;
    await this.#store(user, devices, askedAt);
    return this.#isErased(user, [{ agent }]) ? user : this.#values.putIfAbsent(userKey(agent), user);
  }

  /** Describes one device, by a list that is younger than `maxAgeMs`. Returns `undefined` for any other agent. */
  async deviceOf(agent: AgentAddress, maxAgeMs: number): Promise<Device | undefined> {
    const known = await this.#knownUserOf(agent);
    const user = known ?? (await this.#askForUserOf(agent));
    if (user === undefined) return undefined;
    // A list that came with the user is younger than this call.
    const { devices } = await this.devices(user, known === undefined ? Infinity : maxAgeMs, agent);
    return devices.find((device) => device.agent === agent);
  }

  /** Whether an agent's signed card names this user. */
  async isDeviceOf(user: UserAddress, agent: AgentAddress): Promise<boolean> {
    return (await this.#registry.principalOf(agent)) === (await principalOf(idOf(user)));
  }

  /** Throws unless a listed agent's signed card names this user. */
  async requireDeviceOf(user: UserAddress, agent: AgentAddress): Promise<void> {
    if ((await this.#values.get(userKey(agent))) === user) return;
    if (!(await this.isDeviceOf(user, agent))) throw untrusted(agent);
    if (!this.#isErased(user, [{ agent }])) await this.#values.put(userKey(agent), user);
  }

  /** Marks a user's new device as accepted. */
  async accept(agent: AgentAddress): Promise<void> {
    checkAgent(agent);
    const user = await this.userOf(agent);
    if (user === undefined) throw new ConclaveError("unknown-agent", `${agent} is no device`);
    await this.devices(user, Infinity, agent);
    await this.#values.update<DeviceList>(listKey(user), (list) => list && withAccepted(list, agent));
    // An object has the device's held messages only while their conversation is loaded.
    this.#endpoint.conversationCache
      ?.load(agent)
      .catch(this.#log.onFailure("loading a conversation", { conversation: agent }));
  }

  /** Ends a device of this endpoint's user at the Registry. */
  async retire(user: UserAddress, agent: AgentAddress, signal: AbortSignal | undefined): Promise<void> {
    await this.#registry.retire(agent, signal);
    // The device is retired even if this fails. The next lookup then brings the list up to date.
    await abortable(this.#refresh(user, agent).catch(this.#log.onFailure("looking up devices", { user })), signal);
  }

  /** A user's stored devices, without a lookup. */
  async stored(user: UserAddress): Promise<readonly Device[] | undefined> {
    const list = await this.#cache.get<DeviceList>(listKey(user));
    return list && devicesOf(list, user, this.asks);
  }

  /** Returns the agent if a stored list has it as a retired device. It makes no lookup. */
  async findRetired(agent: AgentAddress): Promise<Device | undefined> {
    const user = await this.#values.get<UserAddress>(RETIRED + agent);
    return user && (await this.stored(user))?.find((device) => device.agent === agent);
  }

  /** A device's user, if its card has been checked. It makes no lookup. */
  storedUserOf(agent: AgentAddress): Promise<UserAddress | undefined> {
    return this.#cache.get<UserAddress>(userKey(agent));
  }

  /** Every device whose card was found to name a user, also one that her list has lost. It reads the entries of all users. */
  async storedDevicesOf(user: UserAddress): Promise<AgentAddress[]> {
    const prefix = userKey("");
    const devices = [] as AgentAddress[];
    for await (const [key, owner] of this.#values.scan<UserAddress>(prefix))
      if (owner === user) devices.push(key.slice(prefix.length) as AgentAddress);
    return devices;
  }

  /** Call it before a user's values are deleted. A lookup that is in flight would store them again. */
  stopStoring(user: UserAddress, devices: readonly AgentAddress[]): void {
    this.#erased.set(user, [...new Set([...(this.#erased.get(user) ?? []), ...devices])]);
  }

  /** Whether she was erased since the endpoint opened. With another device, she has returned. */
  #isErased(user: UserAddress, devices: readonly { readonly agent: AgentAddress }[]): boolean {
    const erased = this.#erased.get(user);
    return erased !== undefined && devices.every(({ agent }) => erased.includes(agent));
  }

  /** Whether an agent's user was erased during this opening. */
  isOfErased(agent: string): boolean {
    return [...this.#erased.values()].some((devices) => devices.includes(agent as AgentAddress));
  }

  /** Deletes which user a device has. */
  async forgetDevice(agent: AgentAddress): Promise<void> {
    await this.#values.delete(userKey(agent));
  }

  /** Deletes a user's list. */
  async forgetUser(user: UserAddress): Promise<void> {
    await this.#values.updateIndexed<DeviceList>(
      listKey(user),
      () => undefined,
      (list) => retiredEntriesOf(user, list),
    );
  }

  /** The users that have a stored list. */
  async users(): Promise<UserAddress[]> {
    return (await this.#values.list(LIST)).flatMap(([key]) => userOfKey(key) ?? []);
  }

  /** Asks the Registry. A lookup by agent is answered with that device, however many its user has. */
  async #refresh(user: UserAddress, wanted: AgentAddress | undefined): Promise<DeviceList> {
    const askedAt = this.#clock.now();
    return this.#take(user, wanted, await this.#ask(wanted ?? user), askedAt);
  }

  /** Checks an answer, and stores it. */
  async #take(user: UserAddress, wanted: AgentAddress | undefined, answer: UserAnswer, askedAt: number) {
    const { userId, devices } = answer;
    // Stored like an outdated answer, of which only retirements count. The same id may have new devices by now.
    if (isOfErasedUser(wanted, { userId, devices })) return this.#store(user, devices, 0);
    if (devices.length > 0 && `user:${userId}` !== user) throw untrusted(wanted ?? "a device");
    if (wanted !== undefined && !devices.some(({ agent }) => agent === wanted)) throw untrusted(wanted);
    return this.#store(user, devices, askedAt);
  }

  async #store(user: UserAddress, devices: readonly ListedDevice[], askedAt: number): Promise<DeviceList> {
    const answered = (before: DeviceList | undefined) => withAnswer(before, devices, askedAt, this.#clock.now());
    const list = await this.#values.updateIndexed<DeviceList>(
      listKey(user),
      (before) => (before === undefined && this.#isErased(user, devices) ? undefined : answered(before)),
      (list) => retiredEntriesOf(user, list),
    );
    return list ?? answered(undefined);
  }

  async #ask(by: UserAddress | AgentAddress) {
    try {
      return await this.#clock.withDeadline(LOOKUP_LIMIT, this.#closed, (signal) => this.#registry.lookUp(by, signal));
    } catch (thrown) {
      this.#failedAt = this.#clock.now();
      throw thrown;
    }
  }

  /** A new connection ends the cooldown. */
  #isCoolingDown(): boolean {
    const { state, since } = this.#endpoint.state.connection;
    return (
      Math.abs(this.#clock.now() - this.#failedAt) < COOLDOWN_MS && !(state === "online" && since > this.#failedAt)
    );
  }

  /** Runs `ask`, unless the same lookup is in flight. */
  #singleFlight(by: UserAddress | AgentAddress, ask: () => Promise<DeviceList>): Promise<DeviceList> {
    const asking = this.#inFlight.get(by) ?? ask().finally(() => this.#inFlight.delete(by));
    this.#inFlight.set(by, asking);
    return asking;
  }
}

/** Whether the Registry gave no usable answer. A failure of the store, or a closed endpoint, is something else. */
export function isLookupFailure(thrown: unknown): boolean {
  return hasCode(
    thrown,
    "network-unavailable",
    "unauthenticated",
    "credential-failed",
    "registry-untrusted",
    "unknown-agent",
  );
}

function untrusted(agent: string): ConclaveError {
  return new ConclaveError("registry-untrusted", `the Registry's answer does not match the signed card of ${agent}`);
}
