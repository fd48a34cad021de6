/** What one store knows about one user's devices, and how a new answer of the Registry changes that. Does no I/O. */
import type { AgentAddress, UserAddress } from "../types.js";
/** One agent of a user. Times are the Registry's, in milliseconds since the epoch. */
export interface Device {
  readonly agent: AgentAddress;
  readonly user: UserAddress;
  /**
   * - `active`: one of the five that were opened last, within 30 days. New posts go to these.
   * - `idle`: it becomes active when it is opened again.
   * - `retired`: ended for good by its user or by the operator.
   */
  readonly state: "active" | "idle" | "retired";
  readonly registeredAt: number;
  /** When it last reported that it is open. The Registry tells this only to the device's own user. */
  readonly openedAt?: number;
  /** Absent unless the device is retired. */
  readonly retiredAt?: number;
  /** Whether it appeared after this store had first seen devices of its user. Show that to the people in the thread. */
  readonly isNew: boolean;
  /** `false` for a new device that waits for {@link users!acceptDevice acceptDevice}, which happens only with `newDevices: "ask"`. */
  readonly isAccepted: boolean;
}
/** A device as the Registry lists it. */
export type Listed = Omit<Device, "user" | "isNew" | "isAccepted">;
/** A user's stored note. */
export interface DeviceList {
  /** When the question was sent, on the local clock. */
  readonly askedAt: number;
  /** Whether any answer has had a device. It stays set, or an empty answer would let the next devices pass as the first. */
  readonly hasBegun: boolean;
  /** Oldest first. */
  readonly devices: readonly (Listed & {
    readonly standing: "first" | "new" | "accepted";
  })[];
}
/** Returns the list after an answer to a question that was sent at `askedAt`. */
export declare function withAnswer(
  before: DeviceList | undefined,
  answer: readonly Listed[],
  askedAt: number,
  now: number,
): DeviceList;
/** Returns the list after the app has accepted a device. */
export declare function withAccepted(list: DeviceList, agent: AgentAddress): DeviceList;
/** The devices as the app sees them. `asks` stands for `newDevices: "ask"`. */
export declare function devicesOf(list: DeviceList, user: UserAddress, asks: boolean): Device[];
