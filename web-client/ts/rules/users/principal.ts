/**
 * Checks that an agent card (the Registry's signed record of a name and key) belongs to a given user. The Registry's
 * list of a user's devices is unsigned, so only the cards can prove this. A card contains only the hash of the user id,
 * called the *principal*. `crates/crypto/src/user.rs` implements the same rules.
 */
import { isUserId } from "../addresses.js";
import { fromBase64url, toBase64url } from "../util/base64url.js";
import type { Member } from "../evidence/history_lines.js";

const DOMAIN = "conclave/v1/user\0";
const BASE32 = "abcdefghijklmnopqrstuvwxyz234567";

/** Returns the `Endpoint.values` key under which `@conclave/client/app` caches the user that a device belongs to. */
export const deviceUserCacheKey = (agent: string): string => `users/of/${agent}`;

/** Computes the `principalId` that appears in the agent cards of a user's devices. */
export async function computePrincipalId(userId: string): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(DOMAIN + userId));
  return `prn_${toBase64url(new Uint8Array(hash, 0, 16))}`;
}

/**
 * Returns whether a verified agent card belongs to a device, meaning that its name is derived from its own AgentId. In
 * any other card `principalId` is meaningless, because a Registry without users signs whatever the caller sends.
 */
export function isDevice({ agent, agentId }: Pick<Member, "agent" | "agentId">): boolean {
  const bits = Array.from(fromBase64url(agentId.slice("agt_".length)), (byte) => byte.toString(2).padStart(8, "0"));
  return agent === `agent:u-${`${bits.join("")}00`.replace(/.{5}/g, (five) => BASE32.charAt(Number(`0b${five}`)))}`;
}

/** Returns whether a verified agent card belongs to one of this user's devices. */
export async function isDeviceOf(member: Member, userId: string): Promise<boolean> {
  return isDevice(member) && isUserId(userId) && member.principalId === (await computePrincipalId(userId));
}
