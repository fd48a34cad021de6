/** No two conversations may share a key in `Endpoint.values`, but the address of a large group is longer than a key may be. */
import { sha256 } from "@noble/hashes/sha2.js";
import type { KeyPrefix } from "../../rules/conversation_keys.js";
import type { Address } from "../../rules/types.js";
import { hexOf } from "../../rules/util/hex.js";

/** A key has at most 1,024 characters, with its prefix. */
const ADDRESS_LENGTH_MAX = 1_000;

const digestOf = (text: string): string => hexOf(sha256(new TextEncoder().encode(text)));

/** A digest has no colon, so it equals no address. */
export function valueKey(prefix: KeyPrefix, address: Address): string {
  return prefix + (address.length > ADDRESS_LENGTH_MAX ? digestOf(address) : address);
}
