/**
 * Reads and writes the rows behind `Endpoint.values`, the small JSON values that an app keeps with its agent. Writes
 * are subject to a quota, and use compare-and-swap because several tabs may write the same value concurrently. The rows
 * live in the agent's store, so they are moved and deleted along with it.
 */
import { ConclaveError } from "../rules/errors.js";
import type { Change, Database, Key, Lookup, TableRow } from "../hosts/host.js";
import { rowAt, rowsAfter } from "../hosts/lookups.js";

/** The default quota for all keys and values combined. A host can set its own quota instead. */
const VALUES_BYTES_MAX = 256 << 20;

/** The maximum number of values in one page of `listValues`. */
export const PAGE_ROWS_MAX = 64;

/** The store table that holds the values. See `src/store/mod.rs`. */
export const TABLE = "local";
/**
 * The first component of every value's row key. It separates values from the table's other rows, such as the push
 * state.
 */
const SCOPE = "note";
/** The key of the row that holds the total size of all values in bytes, as a decimal string. */
const USED_KEY = ["note-bytes"];

/**
 * A wildcard for the `expected` argument of `writeValue`, which makes the write unconditional. It is not valid JSON, so
 * it cannot collide with a real value.
 */
export const ANY = "*";

/** A key and its value as JSON text. The empty string represents an absent value. */
export type RawValue = readonly [key: string, json: string];

const at = (key: string): Lookup => rowAt(TABLE, [SCOPE, key]);
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
export const rowText = (row: TableRow | undefined): string =>
  new TextDecoder().decode(row?.[1] as Uint8Array | undefined);
const sizeOf = (key: string, json: string): number => (json ? bytesOf(key + json).length : 0);
const changeOf = ([key, json]: RawValue): Change => [TABLE, [SCOPE, key], json ? bytesOf(json) : undefined];

/** Returns the lookups that a batch of writes needs: first the byte counter, then the row that each write replaces. */
const lookupsFor = (writes: readonly RawValue[]): Lookup[] => [
  rowAt(TABLE, USED_KEY),
  ...writes.map(([key]) => at(key)),
];

/**
 * Returns the net change in stored bytes that `writes` would cause. `found` holds the existing row for each write, in
 * the same order.
 */
const growthOf = (writes: readonly RawValue[], found: readonly (readonly TableRow[])[]): number =>
  writes.reduce((sum, [key, json], at) => sum + sizeOf(key, json) - sizeOf(key, rowText(found[at]?.[0])), 0);

export async function readValue(database: Database, key: string): Promise<string> {
  let json = "";
  await database.transact(false, [TABLE], [at(key)], ([rows]) => void (json = rowText(rows?.[0])));
  return json;
}

/**
 * Returns the exclusive upper bound for a scan of the keys that start with `prefix`. Hosts agree only on the sort order
 * of ASCII, so if the prefix ends in any other character this returns `undefined`, and the scan also reads the rows
 * that follow.
 */
function endOf(prefix: string): Key | undefined {
  const last = prefix.charCodeAt(prefix.length - 1);
  return last < 0x7f ? [SCOPE, prefix.slice(0, -1) + String.fromCharCode(last + 1)] : undefined;
}

/**
 * Reads one page of the values whose keys start with `prefix`. `after` is the last key of the previous page, or empty
 * for the first page. A page with fewer than `PAGE_ROWS_MAX` values is the last one.
 */
export async function listValues(database: Database, prefix: string, after: string): Promise<RawValue[]> {
  const following = rowsAfter(TABLE, [SCOPE, after || prefix], PAGE_ROWS_MAX, endOf(prefix));
  let rows: TableRow[] = [];
  await database.transact(false, [TABLE], after ? [following] : [at(prefix), following], (found) => {
    rows = found.flat().filter(([[scope, key]]) => scope === SCOPE && String(key).startsWith(prefix));
    return [];
  });
  return rows.map((row) => [String(row[0][1]), rowText(row)]);
}

/**
 * Performs a compare-and-swap: if the stored value equals `expected`, writes the new value and `others` in one commit.
 * Returns the value before and after the call.
 *
 * @param storeBytes Returns the size of the whole store. If given, `bytesMax` limits that size instead, which avoids
 *   writing the counter row in each commit.
 * @throws {@link ConclaveError}
 */
export async function writeValue(
  database: Database,
  [key, json]: RawValue,
  expected: string,
  others: readonly RawValue[] = [],
  bytesMax = VALUES_BYTES_MAX,
  storeBytes?: () => number,
): Promise<[before: string, after: string]> {
  const writes = [[key, json] as const, ...others];
  let before = "";
  let after = "";
  await database.transact(true, [TABLE], lookupsFor(writes), ([used, ...found]): Change[] => {
    before = after = rowText(found[0]?.[0]);
    if (before === json || (expected !== ANY && expected !== before)) return [];
    const growth = growthOf(writes, found);
    const total = (storeBytes?.() ?? Number(rowText(used?.[0]))) + growth;
    if (growth > 0 && total > bytesMax) {
      const limited = storeBytes ? "the store" : "the values";
      throw new ConclaveError(
        "quota-exceeded",
        `${limited} cannot exceed ${bytesMax} bytes in total: delete some values`,
      );
    }
    after = json;
    const changes = writes.map(changeOf);
    return storeBytes ? changes : [...changes, [TABLE, USED_KEY, bytesOf(String(total))]];
  });
  return [before, after];
}

/**
 * Writes a batch of values and one extra row of the same table in a single commit, ignoring the quota. If a key appears
 * twice, the last write wins.
 *
 * @param isCounted Whether the store keeps a byte counter for its values. A store that is measured with `storeBytes`
 *   does not.
 */
export function writeValues(
  database: Database,
  given: readonly RawValue[],
  [key, text]: readonly [Key, string],
  isCounted: boolean,
): Promise<void> {
  const writes = [...new Map(given)];
  return database.transact(true, [TABLE], lookupsFor(writes), ([used, ...found]): Change[] => {
    const growth = isCounted ? growthOf(writes, found) : 0;
    const counter: Change = [TABLE, USED_KEY, bytesOf(String(Number(rowText(used?.[0])) + growth))];
    return [...writes.map(changeOf), [TABLE, key, bytesOf(text)], ...(growth === 0 ? [] : [counter])];
  });
}
