/** Relates a user id to the cards of that user's devices. `crates/crypto/src/user.rs` has the same rules. */
import type { AgentAddress, UserAddress } from "../types.js";
import { fromBase64url, toBase64url } from "../util/base64url.js";
import type { Member } from "../evidence/certified.js";

const DOMAIN = "org.social-harness/edge/v2/user\0";
const BASE32 = "abcdefghijklmnopqrstuvwxyz234567";

/** The longest user id, in bytes of UTF-8. */
const USER_ID_BYTES_MAX = 256;

/** Whether a text can be a user id. */
export function isUserId(text: unknown): text is string {
  if (typeof text !== "string" || /\p{Surrogate}/u.test(text)) return false;
  return text !== "" && new TextEncoder().encode(text).length <= USER_ID_BYTES_MAX;
}

/** Whether a value has the form `agent:NAME`. The wasm module has the exact rules for names. */
export const isAgent = (address: unknown): address is AgentAddress =>
  typeof address === "string" && /^agent:[a-z0-9-]+$/.test(address);

/** Whether an address has the form of a device's. Only its card shows that it is one. */
export const looksLikeDevice = (agent: string): boolean => /^agent:u-[a-z2-7]{26}$/.test(agent);

/** Whether an address names a user, and not an agent or a group. {@link userIdOf} also checks the id. */
export const isUser = (address: string): address is UserAddress => address.startsWith("user:");

/** The id in a user's address. */
export const idOf = (user: UserAddress): string => user.slice("user:".length);

/** The user id in a valid `user:` address, or `undefined` for any other value. */
export function userIdOf(address: unknown): string | undefined {
  const userId = typeof address === "string" && isUser(address) ? idOf(address) : "";
  return isUserId(userId) ? userId : undefined;
}

/** The key of the value that has a device's user, once `@conclave/client/app` has looked it up. */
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
