/**
 * The Registry's list of a user's devices is not signed, but each device's *card* is: the Registry's record of its name and key. A card has
 * only the hash of its user's id, the *principal*. These functions check that a card belongs to a user id. `crates/crypto/src/user.rs` has
 * the same rules.
 */
import { isUserId } from "../addresses.js";
import { fromBase64url, toBase64url } from "../util/base64url.js";
import type { Member } from "../evidence/certified.js";

const DOMAIN = "conclave/v1/user\0";
const BASE32 = "abcdefghijklmnopqrstuvwxyz234567";

/** The key in `Endpoint.values` of a device's user, once `@conclave/client/app` has looked it up. */
export const userKey = (agent: string): string => `users/of/${agent}`;

/** The `principalId` in the cards of a user's devices. */
export async function principalOf(userId: string): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(DOMAIN + userId));
  return `prn_${toBase64url(new Uint8Array(hash, 0, 16))}`;
}

/**
 * Whether a verified card is that of a device: its name is made from its own AgentId. In any other card `principalId` means
 * nothing, because a Registry without users signs whatever a caller sends.
 */
export function isDevice({ agent, agentId }: Pick<Member, "agent" | "agentId">): boolean {
  const bits = Array.from(fromBase64url(agentId.slice("agt_".length)), (byte) => byte.toString(2).padStart(8, "0"));
  return agent === `agent:u-${`${bits.join("")}00`.replace(/.{5}/g, (five) => BASE32.charAt(Number(`0b${five}`)))}`;
}

/** Whether a verified card is that of a device of this user. */
export async function isDeviceOf(member: Member, userId: string): Promise<boolean> {
  return isDevice(member) && isUserId(userId) && member.principalId === (await principalOf(userId));
}
