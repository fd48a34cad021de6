/**
 * The Registry, the deployment's directory of agents, lists a user's devices in the message `User`. Two calls get it as their answer: the
 * lookup of a user, and a device's report that it is open. This converts it for both.
 */
import type { ListedDevice } from "../../rules/users/device_list.js";
import { Device_State, type User } from "../transport/protobuf.js";
import { nameOf, safeNumber } from "../transport/wire.js";

export function devicesIn({ devices }: User): ListedDevice[] {
  return devices.map(({ agentName, state, registeredMs, openedMs, retiredMs }) => {
    const name = nameOf(Device_State, state);
    return {
      agent: `agent:${agentName}` as const,
      // A state of a later release must not make a device a receiver.
      state: typeof name === "number" || name === "unspecified" ? "idle" : name,
      registeredAt: safeNumber(registeredMs),
      ...(openedMs > 0n && { openedAt: safeNumber(openedMs) }),
      ...(retiredMs > 0n && { retiredAt: safeNumber(retiredMs) }),
    };
  });
}
