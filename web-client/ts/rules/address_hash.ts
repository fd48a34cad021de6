/**
 * Hashes a conversation's address for use in `Endpoint.values` keys, because a group's address is too long to be a key
 * itself.
 */
import type { Address } from "./types.js";
import { toBase64url } from "./util/base64url.js";

export async function addressHash(address: Address): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(address));
  return toBase64url(new Uint8Array(hash, 0, 16));
}
