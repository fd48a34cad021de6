/**
 * A post's date is only its author's word. So the wasm module stores when the backend got each post of another member, and
 * when a waiting post's conversation last advanced, in `src/endpoint/arrivals.rs`. This file reads and deletes those rows.
 */
import type { Database } from "../hosts/host.js";
import { rowAt, rowsWithPrefix } from "../hosts/lookups.js";
import type { Wait } from "../rules/events.js";
import type { RawWait } from "../wasm/results.js";
import { TABLE, rowText } from "./value_rows.js";

const DELETED_AT_ONCE = 512;

/** A group's address can be long, so a key has only its start. */
const prefixOf = (address: string): string[] => ["arrival", ...address.split(",", 1)];

/** Returns a time for each hash, in milliseconds since the epoch by the backend's clock; 0 if there is none. */
export async function readArrivals(database: Database, address: string, hashes: readonly string[]): Promise<number[]> {
  const lookups = hashes.map((hash) => rowAt(TABLE, [...prefixOf(address), hash]));
  let times: number[] = [];
  await database.transact(
    false,
    [TABLE],
    lookups,
    (found) => void (times = found.map(([row]) => Number(rowText(row)))),
  );
  return times;
}

/** A wait began at the latest time that any of its posts has, so nobody is blamed for the time before his turn. */
export async function dateWait(database: Database, address: string, { posts, ...wait }: RawWait): Promise<Wait> {
  const names = posts.flatMap((hash) => [hash, `${hash} advance`]);
  const times = names.length > 0 ? await readArrivals(database, address, names) : [];
  return { ...wait, since: Math.max(0, ...times) || undefined };
}

/** Deletes the times of a direct conversation. */
export async function deleteArrivals(database: Database, address: string): Promise<void> {
  const page = rowsWithPrefix(TABLE, prefixOf(address), DELETED_AT_ONCE);
  for (let deleted = DELETED_AT_ONCE; deleted === DELETED_AT_ONCE; ) {
    await database.transact(true, [TABLE], [page], ([rows = []]) => {
      deleted = rows.length;
      return rows.map(([key]) => [TABLE, key, undefined]);
    });
  }
}
