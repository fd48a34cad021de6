/**
 * Merges the Registry's responses into a store's list of one user's devices. A response can be late, incomplete or,
 * after a restore, out of date, yet a retired device must stay retired. Does no I/O.
 */
import type { AgentAddress, UserAddress } from "../types.js";

/** One of a user's devices. Times come from the Registry's clock, in milliseconds since the epoch. */
export interface Device {
  readonly agent: AgentAddress;
  readonly user: UserAddress;
  /**
   * The device's status:
   *
   * - `active`: one of the user's five most recently used devices, and used within the last 30 days.
   * - `idle`: can still take part, and becomes active when it is next opened.
   * - `suspended`: the app or the operator has suspended the device or its user. This is reversible.
   * - `retired`: permanently revoked by its user or by the operator.
   */
  readonly state: "active" | "idle" | "suspended" | "retired";
  readonly registeredAt: number;
  /** When the app was last opened on the device, to within an hour. Only the device's own user can see this. */
  readonly openedAt?: number;
  /** Whether this is the user's most recently used device, among those that are neither retired nor suspended. */
  readonly isLastUsed: boolean;
  /** When the device was retired. Absent if it has not been. */
  readonly retiredAt?: number;
  /** Whether the device appeared after this store first saw the user's devices. */
  readonly isNew: boolean;
  /**
   * Whether the device has been accepted. `false` only with `newDevices: "ask"`, for a new device that is waiting for
   * {@link app!acceptDevice acceptDevice}.
   */
  readonly isAccepted: boolean;
}

/** The maximum age at which a stored device list is fresh enough for most purposes. */
export const LIST_AGE_MS_MAX = 60_000;

/** A device as the Registry lists it. */
export type ListedDevice = Omit<Device, "user" | "isLastUsed" | "isNew" | "isAccepted">;

/** The stored list of one user's devices. */
export interface DeviceList {
  /** When the request for this list was sent to the Registry, by the local clock. */
  readonly askedAt: number;
  /**
   * Whether any response from the Registry has listed a device. It is never reset, or an empty response would let later
   * devices pass as the user's first ones.
   */
  readonly hasBegun: boolean;
  /** The most recently used device: the first active or idle one in the latest response. Absent if there is none. */
  readonly lastUsed?: AgentAddress;
  /**
   * The user's devices, oldest first. Those in the first non-empty response have the standing `first`. Later ones are
   * `new` until the app accepts them.
   */
  readonly devices: readonly (ListedDevice & { readonly standing: "first" | "new" | "accepted" })[];
}

/**
 * The maximum number of retired devices to remember after the Registry stops listing them. The most recently retired
 * are kept. Together with the 201 devices that a response can contain, they fit in one stored value.
 */
const UNLISTED_MAX = 400;

/** Returns the list updated with the Registry's response to a request sent at `askedAt`. */
export function mergeRegistryResponse(
  before: DeviceList | undefined,
  response: readonly ListedDevice[],
  askedAt: number,
  now: number,
): DeviceList {
  // A slow response must not overwrite a newer one. A stored time in the future means that the clock was set back, so
  // it does not count as newer.
  const isOutdated = before !== undefined && askedAt < before.askedAt && before.askedAt <= now;
  const known = new Map(before?.devices.map((device) => [device.agent, device]));
  const devices = new Map(isOutdated ? [...known].filter(([, { state }]) => state !== "retired") : []);
  for (const listed of response) {
    const old = known.get(listed.agent);
    // Retirement is final, even if the Registry is restored from an older backup and then lists the device as active or
    // omits it.
    const keepsOld = old !== undefined && (old.state === "retired" || (isOutdated && listed.state !== "retired"));
    const standing = old?.standing ?? (before?.hasBegun ? "new" : "first");
    devices.set(listed.agent, keepsOld ? old : { ...listed, standing });
  }
  const unlisted = [...known.values()].filter(({ agent }) => !devices.has(agent));
  const retired = unlisted.filter(({ state }) => state === "retired");
  for (const device of retired.sort((a, b) => (b.retiredAt ?? 0) - (a.retiredAt ?? 0)).slice(0, UNLISTED_MAX))
    devices.set(device.agent, device);
  const canTakePart = (agent: AgentAddress): boolean => ["active", "idle"].includes(devices.get(agent)?.state ?? "");
  const byUse = isOutdated ? [before.lastUsed] : response.map(({ agent }) => agent);
  const lastUsed = byUse.find((agent) => agent && canTakePart(agent));
  return {
    askedAt: isOutdated ? before.askedAt : askedAt,
    hasBegun: before?.hasBegun === true || response.length > 0,
    ...(lastUsed && { lastUsed }),
    devices: [...devices.values()].sort((a, b) => a.registeredAt - b.registeredAt || (a.agent < b.agent ? -1 : 1)),
  };
}

/**
 * Returns whether the response to a lookup of `agent` indicates that its user has been erased. Such a response has no
 * user id, and lists only that device, as retired.
 */
export function indicatesErasedUser(
  agent: AgentAddress | undefined,
  { userId, devices }: { readonly userId: string | undefined; readonly devices: readonly ListedDevice[] },
): boolean {
  return userId === undefined && devices.length === 1 && devices[0]?.agent === agent && devices[0]?.state === "retired";
}

/** Returns the list with the new device `agent` marked as accepted. */
export function withDeviceAccepted(list: DeviceList, agent: AgentAddress): DeviceList {
  const devices = list.devices.map((device) =>
    device.agent === agent && device.standing === "new" ? { ...device, standing: "accepted" as const } : device,
  );
  return { ...list, devices };
}

/**
 * Converts a stored list to the public `Device` form. `requiresAcceptance` is whether the app set `newDevices: "ask"`.
 */
export function toPublicDevices(list: DeviceList, user: UserAddress, requiresAcceptance: boolean): Device[] {
  return list.devices.map(({ standing, ...listed }) => ({
    ...listed,
    user,
    isLastUsed: listed.agent === list.lastUsed,
    isNew: standing !== "first",
    isAccepted: !requiresAcceptance || standing !== "new",
  }));
}
