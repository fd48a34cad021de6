/**
 * Reads and deletes the backend timestamps that `src/endpoint/arrival_times.rs` stores: when the backend received each
 * post from another member, and when the conversation of a pending post last advanced. They are needed because a post's
 * own date is only its author's claim.
 */
import type { Database } from "../hosts/host.js";
import { deleteRowsWithPrefix } from "../hosts/row_access.js";
import { rowAt } from "../hosts/row_lookups.js";
import type { PendingMembers } from "../rules/events.js";
import type { RawPendingMembers } from "../wasm/result_types.js";
import { TABLE, rowText } from "./key_value_row_store.js";

/**
 * Returns the key prefix for a conversation's timestamps. A group address can be long, so only the part before the
 * first comma is used.
 */
const keyPrefix = (address: string): string[] => ["arrival", ...address.split(",", 1)];

/**
 * Returns the arrival time of each post in `hashes`, in milliseconds since the epoch on the backend's clock, or 0 if
 * none is stored.
 */
export async function readArrivalTimes(
  database: Database,
  address: string,
  hashes: readonly string[],
): Promise<number[]> {
  const lookups = hashes.map((hash) => rowAt(TABLE, [...keyPrefix(address), hash]));
  let times: number[] = [];
  await database.transact(
    false,
    [TABLE],
    lookups,
    (found) => void (times = found.map(([row]) => Number(rowText(row)))),
  );
  return times;
}

/**
 * Adds the start time, `since`, to a record of which members a conversation is waiting for. It is the latest time at
 * which any of the pending posts arrived or made progress, so that members are not blamed for the time before it was
 * their turn.
 */
export async function addWaitStartTime(
  database: Database,
  address: string,
  { posts, ...wait }: RawPendingMembers,
): Promise<PendingMembers> {
  const names = posts.flatMap((hash) => [hash, `${hash} advance`]);
  const times = names.length > 0 ? await readArrivalTimes(database, address, names) : [];
  return { ...wait, since: Math.max(0, ...times) || undefined };
}

/** Deletes the stored arrival times of a direct conversation. */
export const deleteArrivalTimes = (database: Database, address: string): Promise<void> =>
  deleteRowsWithPrefix(database, TABLE, keyPrefix(address));
