/**
 * Stores a conversation's checkpoints, one row each. They list consecutive runs of posts, and sort from the newest to
 * the oldest, so the first row holds the *watermark*: the number of posts that have a checkpoint.
 */
import type { Database, RowKey, TableRow } from "../../hosts/host.js";
import { deleteRowsWithPrefix } from "../../hosts/row_access.js";
import { rowsAfter, rowsWithPrefix } from "../../hosts/row_lookups.js";
import type { Address } from "../../rules/types.js";
import { encodeUtf8, rowText, TABLE } from "../key_value_row_store.js";

const SCOPE = "checkpoint";
const VERSION = 1;
/** A key part that sorts after every position. */
const LAST = "~";

/** A checkpoint of the posts from the position `from` up to but excluding `end`. */
export interface StoredCheckpoint {
  readonly from: number;
  readonly end: number;
  /** The checkpoint's line in an export. */
  readonly line: string;
}

/** Converts between a position and the last part of its key, which always has 16 digits. */
const invert = (position: number): number => Number.MAX_SAFE_INTEGER - position;
const keyOf = (address: Address, from: number): RowKey => [SCOPE, address, String(invert(from))];

/** Parses a row's value, `VERSION END LINE`. A damaged row counts as listing no posts, so it never blocks an export. */
function parseCheckpoint(row: TableRow): StoredCheckpoint {
  const from = invert(Number(row[0][2]));
  const [, end = from, line = ""] = new RegExp(`^${VERSION} (\\d+) (.*)$`).exec(rowText(row)) ?? [];
  return { from, end: Number(end), line };
}

export function storeCheckpoint(database: Database, address: Address, stored: StoredCheckpoint): Promise<void> {
  const value = encodeUtf8(`${VERSION} ${stored.end} ${stored.line}`);
  return database.transact(true, [TABLE], [], () => [[TABLE, keyOf(address, stored.from), value]]);
}

/** Returns the watermark of each conversation. */
export async function readWatermarks(database: Database, addresses: readonly Address[]): Promise<number[]> {
  const lookups = addresses.map((address) => rowsWithPrefix(TABLE, [SCOPE, address], 1));
  let watermarks: number[] = [];
  await database.transact(false, [TABLE], lookups, (found) => {
    watermarks = found.map(([row]) => (row === undefined ? 0 : parseCheckpoint(row).end));
    return undefined;
  });
  return watermarks;
}

/** Returns the checkpoints that list any post from the position `from` up to but excluding `end`, oldest first. */
export async function readCheckpoints(
  database: Database,
  address: Address,
  from: number,
  end: number,
): Promise<StoredCheckpoint[]> {
  const startingLater = rowsAfter(TABLE, keyOf(address, end), end - from, keyOf(address, from));
  const startingEarlier = rowsAfter(TABLE, keyOf(address, from + 1), 1, [SCOPE, address, LAST]);
  let checkpoints: StoredCheckpoint[] = [];
  await database.transact(false, [TABLE], [startingLater, startingEarlier], (found) => {
    checkpoints = found.flat().map(parseCheckpoint);
    return undefined;
  });
  return checkpoints.filter((checkpoint) => checkpoint.end > from).reverse();
}

export const deleteCheckpoints = (database: Database, address: Address): Promise<void> =>
  deleteRowsWithPrefix(database, TABLE, [SCOPE, address]);
