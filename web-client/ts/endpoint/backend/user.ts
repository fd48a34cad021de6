/**
 * The Registry, the deployment's directory of agents, lists a user's devices in the message `User`. Two calls get it as their answer: the
 * lookup of a user, and a device's report that it is open. This has the message's table and its conversion for both.
 */
import type { ListedDevice } from "../../rules/users/device_list.js";

const DEVICE = {
  fields: {
    name: [1, "string"],
    state: [3, { names: [undefined, "active", "idle", "retired", "suspended"] }],
    registeredMs: [4, "safe"],
    openedMs: [5, "safe"],
    retiredMs: [6, "safe"],
  },
} as const;

export const USER = { fields: { userId: [1, "string", "optional"], devices: [2, DEVICE, "repeated"] } } as const;

/** `User` in `registry.proto`. */
export interface WireUser {
  readonly userId?: string;
  readonly devices: readonly {
    readonly name: string;
    readonly state: ListedDevice["state"] | number;
    readonly registeredMs: number;
    readonly openedMs: number;
    readonly retiredMs: number;
  }[];
}

export function devicesIn({ devices }: WireUser): ListedDevice[] {
  return devices.map(({ name, state, registeredMs, openedMs, retiredMs }) => ({
    agent: `agent:${name}` as const,
    // A state of a later release must not make a device a receiver.
    state: typeof state === "string" ? state : "idle",
    registeredAt: registeredMs,
    ...(openedMs > 0 && { openedAt: openedMs }),
    ...(retiredMs > 0 && { retiredAt: retiredMs }),
  }));
}
