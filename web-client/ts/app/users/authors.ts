/**
 * Decides whether a received post counts. The deployment refuses a retired device's proof, but a modified client can leave its proof
 * out, so peers must enforce retirement (decision 0066).
 */
import type { AuthorCheck, Device } from "../../rules/users/device_list.js";
import type { Values } from "../../endpoint/index.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { type Directory, isLookupFailure } from "./directory.js";

/** A received post. */
export interface AuthoredPost {
  readonly author: AgentAddress;
  /** Its index in the conversation; absent if it is not certified yet. */
  readonly position?: number | undefined;
}

/**
 * Whether a device's word counts now. `undefined` stands for a device that its user's list lacks.
 *
 * @internal
 */
export function verdictOn(device: Device | undefined): AuthorCheck {
  if (device?.state === "retired") return "retired";
  return device?.isAccepted ? "ok" : "unaccepted";
}

/** The value that has the position of an author's last post that was seen to count. A group's address is too long for a key. */
async function countedKey(conversation: Address, author: AgentAddress): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(conversation));
  return `users/counted/${author}/${toBase64url(new Uint8Array(hash, 0, 16))}`;
}

/** Goes by the order of the history. A post's time is its author's word, and a thief would date it back. */
export async function checkPost(
  directory: Directory,
  values: Values,
  conversation: Address,
  { author, position }: AuthoredPost,
  maxAgeMs: number,
): Promise<AuthorCheck> {
  const key = await countedKey(conversation, author);
  if (position !== undefined && position <= ((await values.get<number>(key)) ?? -1)) return "ok";
  try {
    const user = await directory.userOf(author);
    if (user === undefined) return "ok";
    const { devices, isFresh } = await directory.devices(user, maxAgeMs, author);
    const verdict = verdictOn(devices.find(({ agent }) => agent === author));
    if (verdict !== "ok") return verdict;
    if (isFresh && position !== undefined) await values.update<number>(key, (last = -1) => Math.max(last, position));
    return "ok";
  } catch (thrown) {
    if (!isLookupFailure(thrown) || maxAgeMs === 0) throw thrown;
    // Nothing is known about this device, and nothing is stored: the next call asks again.
    return directory.asks ? "unaccepted" : "ok";
  }
}
