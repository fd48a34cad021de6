/**
 * The Registry's answers can be late, incomplete, or older after a restore, and a retired device must stay retired. So these rules say how
 * a new answer changes what one store knows about one user's devices. Does no I/O.
 */
import type { AgentAddress, UserAddress } from "../types.js";

/** One agent of a user. Times are the Registry's, in milliseconds since the epoch. */
export interface Device {
  readonly agent: AgentAddress;
  readonly user: UserAddress;
  /**
   * - `active`: one of the five that were used last, within 30 days.
   * - `idle`: it can still take part, and becomes active when it is opened again.
   * - `suspended`: the app or the operator has suspended it or its user, and can lift that.
   * - `retired`: ended for good by its user or by the operator.
   */
  readonly state: "active" | "idle" | "suspended" | "retired";
  readonly registeredAt: number;
  /** When it was last used, to within an hour. The Registry tells this only to the device's own user. */
  readonly openedAt?: number;
  /** Whether its user has used it last, of her devices that are neither retired nor suspended. */
  readonly isLastUsed: boolean;
  /** Absent unless the device is retired. */
  readonly retiredAt?: number;
  /** Whether it appeared after this store had first seen devices of its user. */
  readonly isNew: boolean;
  /** `false` for a new device that waits for {@link app!acceptDevice acceptDevice}, which happens only with `newDevices: "ask"`. */
  readonly isAccepted: boolean;
}

/** The age up to which a stored device list will do for most uses. */
export const LIST_AGE_MS_MAX = 60_000;

/** A device as the Registry lists it. */
export type ListedDevice = Omit<Device, "user" | "isLastUsed" | "isNew" | "isAccepted">;

/** What a store keeps of one user's devices. */
export interface DeviceList {
  /** When the question was sent, on the local clock. */
  readonly askedAt: number;
  /** Whether any answer has had a device. It stays set, or an empty answer would let the next devices pass as the first. */
  readonly hasBegun: boolean;
  /** The first device of the latest answer, unless none can take part. */
  readonly lastUsed?: AgentAddress;
  /** Oldest first. A device is `first` if the first answer with any device had it. A later one is `new` until the app accepts it. */
  readonly devices: readonly (ListedDevice & { readonly standing: "first" | "new" | "accepted" })[];
}

/**
 * How many retired devices a list keeps although the Registry no longer lists them: those that were retired last. With the 201 devices
 * of an answer, they fit into one stored value.
 */
const UNLISTED_MAX = 400;

/** Returns the list after an answer to a question that was sent at `askedAt`. */
export function withAnswer(
  before: DeviceList | undefined,
  answer: readonly ListedDevice[],
  askedAt: number,
  now: number,
): DeviceList {
  // A slow answer must not replace a later one. A time in the future means that the clock was set back.
  const isOutdated = before !== undefined && askedAt < before.askedAt && before.askedAt <= now;
  const known = new Map(before?.devices.map((device) => [device.agent, device]));
  const devices = new Map(isOutdated ? [...known].filter(([, { state }]) => state !== "retired") : []);
  for (const listed of answer) {
    const old = known.get(listed.agent);
    // Retiring is final, even if the Registry is restored from an older backup, and lists the device as active or not at all.
    const keepsOld = old !== undefined && (old.state === "retired" || (isOutdated && listed.state !== "retired"));
    const standing = old?.standing ?? (before?.hasBegun ? "new" : "first");
    devices.set(listed.agent, keepsOld ? old : { ...listed, standing });
  }
  const unlisted = [...known.values()].filter(({ agent }) => !devices.has(agent));
  const retired = unlisted.filter(({ state }) => state === "retired");
  for (const device of retired.sort((a, b) => (b.retiredAt ?? 0) - (a.retiredAt ?? 0)).slice(0, UNLISTED_MAX))
    devices.set(device.agent, device);
  const canTakePart = (agent: AgentAddress): boolean => ["active", "idle"].includes(devices.get(agent)?.state ?? "");
  const byUse = isOutdated ? [before.lastUsed] : answer.map(({ agent }) => agent);
  const lastUsed = byUse.find((agent) => agent && canTakePart(agent));
  return {
    askedAt: isOutdated ? before.askedAt : askedAt,
    hasBegun: before?.hasBegun === true || answer.length > 0,
    ...(lastUsed && { lastUsed }),
    devices: [...devices.values()].sort((a, b) => a.registeredAt - b.registeredAt || (a.agent < b.agent ? -1 : 1)),
  };
}

/** Whether the answer to a lookup of `agent` says that its user was erased: it lists only that device, as retired, and no user. */
export function isOfErasedUser(
  agent: AgentAddress | undefined,
  { userId, devices }: { readonly userId: string | undefined; readonly devices: readonly ListedDevice[] },
): boolean {
  return userId === undefined && devices.length === 1 && devices[0]?.agent === agent && devices[0]?.state === "retired";
}

/** Returns the list after the app has accepted a device. */
export function withAccepted(list: DeviceList, agent: AgentAddress): DeviceList {
  const devices = list.devices.map((device) =>
    device.agent === agent && device.standing === "new" ? { ...device, standing: "accepted" as const } : device,
  );
  return { ...list, devices };
}

/** The devices as the app sees them. `asks` stands for `newDevices: "ask"`. */
export function devicesOf(list: DeviceList, user: UserAddress, asks: boolean): Device[] {
  return list.devices.map(({ standing, ...listed }) => ({
    ...listed,
    user,
    isLastUsed: listed.agent === list.lastUsed,
    isNew: standing !== "first",
    isAccepted: !asks || standing !== "new",
  }));
}
