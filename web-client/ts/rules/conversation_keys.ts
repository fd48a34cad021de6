/**
 * Views and `serve` store entries for each conversation in `Endpoint.values`. `Endpoint.forget` must delete them, and cannot import that
 * code. So their keys are here.
 */
import { addressHash } from "./address_hash.js";
import type { Address } from "./types.js";

/** The hashes of the posts that were read before they were certified. */
export const SEEN = "conversations/seen/";
/** The notes of a `Recollection`. */
export const RECOLLECTION = "conversations/shown/";
/** The conversation's position in the list: a `Latest`. */
export const LATEST = "conversations/latest/";

/** The address of a large group is longer than a key may be. Two groups that share a key share these values, which can misplace them in the list, or mark a post needlessly. */
const shortened = (address: Address): string => address.slice(0, 1_000);

export const seenKey = (address: Address): string => SEEN + shortened(address);
export const recollectionKey = (address: Address): string => RECOLLECTION + shortened(address);
export const latestKey = (address: Address): string => LATEST + shortened(address);

/** The posts that `serve` has skipped: a `Gap`. */
export const gapKey = async (address: Address): Promise<string> => `conversations/gap/${await addressHash(address)}`;

export async function allKeysOf(address: Address): Promise<string[]> {
  return [seenKey(address), recollectionKey(address), latestKey(address), await gapKey(address)];
}
