/**
 * Derives per-conversation keys for `Endpoint.values`. Each conversation needs a unique key, but the address of a large
 * group exceeds the maximum key length.
 */
import { sha256 } from "@noble/hashes/sha2.js";
import type { KeyPrefix } from "./conversation_keys.js";
import type { Address } from "./types.js";
import { toHex } from "./util/hex.js";

/**
 * The longest address that is used in a key without being hashed. Keys are limited to 1,024 characters, including the
 * prefix.
 */
const ADDRESS_LENGTH_MAX = 1_000;

const sha256Hex = (text: string): string => toHex(sha256(new TextEncoder().encode(text)));

/**
 * Returns the key of a conversation's value under `prefix`. A long address is replaced by its digest, which contains no
 * colon and so cannot collide with an address.
 */
export function conversationValueKey(prefix: KeyPrefix, address: Address): string {
  return prefix + (address.length > ADDRESS_LENGTH_MAX ? sha256Hex(address) : address);
}
