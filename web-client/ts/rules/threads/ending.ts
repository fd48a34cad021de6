/** Decides whether retired devices have ended a conversation, and where its members can go on. Does no I/O. */
import type { AgentAddress } from "../types.js";
import type { Device } from "../users/device_list.js";
import { canonical } from "./address.js";
import type { ThreadAddress } from "./types.js";

/** Whether too few members are left to certify a post. The first post needs all of them, and each later one a quorum. */
export const lacksQuorum = (members: number, retired: number, posts: number): boolean =>
  retired > (posts === 0 ? 0 : Math.floor((members - 1) / 3));

/**
 * The thread of the same users, with the newest active device in place of each `retired` one. `devices` are those of their users,
 * oldest first. Returns `undefined` while one of these users has no active device.
 */
export function continuationOf(
  own: AgentAddress,
  others: readonly AgentAddress[],
  retired: readonly Device[],
  devices: readonly Device[],
): ThreadAddress | undefined {
  if (others.length === 1) return retired[0]?.user;
  const present = others.map((member) => {
    const gone = retired.find(({ agent }) => agent === member);
    const replaces = ({ user, state, isAccepted }: Device) => user === gone?.user && state === "active" && isAccepted;
    return gone === undefined ? member : devices.findLast(replaces)?.agent;
  });
  if (present.includes(undefined)) return undefined;
  return canonical(`group:${[...new Set(present)].map((agent) => agent?.slice("agent:".length)).join()}`, own);
}
