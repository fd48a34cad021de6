/**
 * An app keeps small JSON values with its agent, in `Endpoint.values`, and several tabs may write one at once. This reads and writes their
 * rows, with compare-and-swap and a quota. The rows are in the agent's store, so they move and are deleted with it.
 */
import { ConclaveError } from "../rules/errors.js";
import type { Change, Database, Key, Lookup, TableRow } from "../hosts/host.js";
import { rowAt, rowsAfter } from "../hosts/lookups.js";

/** The bytes of all values' keys and values, unless the host has a quota of its own. */
const VALUES_BYTES_MAX = 256 << 20;

/** The most values in one page. */
export const PAGE_ROWS_MAX = 64;

/** See `src/store/mod.rs`. */
export const TABLE = "local";
/** The first part of every value's key. The table also has other rows, such as those for push. */
const SCOPE = "note";
/** The row that counts the bytes, in decimal digits. */
const USED_KEY = ["note-bytes"];

/** In place of the expected value: write whatever is stored. It is not JSON, so no value has it. */
export const ANY = "*";

/** A key, and its value as JSON text. An absent value has the empty text. */
export type RawValue = readonly [key: string, json: string];

const at = (key: string): Lookup => rowAt(TABLE, [SCOPE, key]);
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
export const rowText = (row: TableRow | undefined): string =>
  new TextDecoder().decode(row?.[1] as Uint8Array | undefined);
const sizeOf = (key: string, json: string): number => (json ? bytesOf(key + json).length : 0);
const changeOf = ([key, json]: RawValue): Change => [TABLE, [SCOPE, key], json ? bytesOf(json) : undefined];

/** Reads the count of bytes, and then the row that each write replaces. */
const lookupsFor = (writes: readonly RawValue[]): Lookup[] => [
  rowAt(TABLE, USED_KEY),
  ...writes.map(([key]) => at(key)),
];

/** `found` has the row that each write replaces. */
const growthOf = (writes: readonly RawValue[], found: readonly (readonly TableRow[])[]): number =>
  writes.reduce((sum, [key, json], at) => sum + sizeOf(key, json) - sizeOf(key, rowText(found[at]?.[0])), 0);

export async function readValue(database: Database, key: string): Promise<string> {
  let json = "";
  await database.transact(false, [TABLE], [at(key)], ([rows]) => void (json = rowText(rows?.[0])));
  return json;
}

/**
 * The first key that sorts after all those with a prefix. Hosts agree only on the order of ASCII, so with another last character a
 * read also touches the rows that follow.
 */
function endOf(prefix: string): Key | undefined {
  const last = prefix.charCodeAt(prefix.length - 1);
  return last < 0x7f ? [SCOPE, prefix.slice(0, -1) + String.fromCharCode(last + 1)] : undefined;
}

/** Reads a page of the values with a prefix. `after` is the last key of the previous page, or empty. A short page is the last. */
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
 * Writes a value if it has the `expected` value, and then the `others` in the same commit. Returns its values before and after.
 *
 * @param storeBytes Measures the whole store. `bytesMax` then limits that size, which saves a row for the counter in each commit.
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
      throw new ConclaveError("quota-exceeded", `${limited} may have ${bytesMax} bytes in all: delete some values`);
    }
    after = json;
    const changes = writes.map(changeOf);
    return storeBytes ? changes : [...changes, [TABLE, USED_KEY, bytesOf(String(total))]];
  });
  return [before, after];
}

/**
 * Writes values and another row of their table in one commit, whatever the quota says. Of two writes to a key, the last counts.
 *
 * @param isCounted Whether the store counts the bytes of its values. One with `storeBytes` does not.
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
