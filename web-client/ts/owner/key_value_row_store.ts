/**
 * Reads and writes the rows behind `Endpoint.values`, the small JSON values that an app keeps with its agent. Writes
 * are subject to a quota, and use compare-and-swap because several tabs may write the same value concurrently. The rows
 * live in the agent's store, so they are moved and deleted along with it.
 */
import { ConclaveError } from "../rules/errors.js";
import type { RowChange, Database, RowKey, RowLookup, TableRow } from "../hosts/host.js";
import { rowAt, rowsAfter } from "../hosts/row_lookups.js";

/** The quota that applies unless the host sets its own. */
const DEFAULT_QUOTA: Quota = { bytesMax: 256 << 20 };

/** The maximum number of values in one page of `ValueRowStore.list`. */
export const PAGE_ROWS_MAX = 64;

/** The store table that holds the values. See `src/store/mod.rs`. */
export const TABLE = "local";
/**
 * The first component of every value's row key. It separates values from the table's other rows, such as the push
 * state.
 */
const SCOPE = "note";
/** The key of the row that holds the total size of all values in bytes, as a decimal string. */
const COUNTER_KEY = ["note-bytes"];

/** The limit up to which the values may grow. */
export interface Quota {
  /** The maximum size of all keys and values combined, or of the whole store if `storeBytes` is given. */
  readonly bytesMax: number;
  /** Returns the size of the whole store. A store that can measure itself avoids writing a counter in each commit. */
  readonly storeBytes?: () => number;
}

/** A value as JSON text, or `null` if there is no value. Unlike `undefined`, `null` survives every transport. */
export type ValueJson = string | null;

/** A key and its value. Writing an entry that has no value deletes the key. */
export interface ValueEntry<Json extends ValueJson = ValueJson> {
  readonly key: string;
  readonly json: Json;
}

/** When a write takes effect: always, or only if the stored value equals `json` (compare-and-swap). */
export type WriteCondition = { readonly kind: "always" } | { readonly kind: "equals"; readonly json: ValueJson };

/** The options of `ValueRowStore.write`. */
export interface WriteOptions {
  readonly condition: WriteCondition;
  /** Further entries to write in the same commit, if the write changes the value. */
  readonly indexEntries?: readonly ValueEntry[];
  /** The keys to report in `value` events if the write changes the value. Defaults to the value's own key. */
  readonly reportedKeys?: readonly string[];
  /** Whether to write even if the quota would be exceeded. */
  readonly isExempt?: boolean;
}

/** The stored value before and after a write. They are equal if nothing was written. */
export interface WriteResult {
  readonly before: ValueJson;
  readonly after: ValueJson;
}

/** The rows that each lookup of a transaction has found. */
type FoundRows = readonly (readonly TableRow[])[];

/** Decodes a row's value as UTF-8. A missing row yields the empty string. */
export const rowText = (row: TableRow | undefined): string =>
  new TextDecoder().decode(row?.[1] as Uint8Array | undefined);

/** Parses a row's value as JSON, without checking its type. */
export const parseRow = <T>(row: TableRow | undefined): T | undefined => row && (JSON.parse(rowText(row)) as T);

export const encodeUtf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

const rowJson = (row: TableRow | undefined): ValueJson => rowText(row) || null;
const entrySizeBytes = (key: string, json: ValueJson): number => (json ? encodeUtf8(key + json).length : 0);
const toRowLookup = (key: string): RowLookup => rowAt(TABLE, [SCOPE, key]);
const toRowChange = ({ key, json }: ValueEntry): RowChange => [
  TABLE,
  [SCOPE, key],
  json ? encodeUtf8(json) : undefined,
];
const totalBytesRowChange = (totalBytes: number): RowChange => [TABLE, COUNTER_KEY, encodeUtf8(String(totalBytes))];

/** Returns the net change in stored bytes if each of `entries` replaces the row at the same index of `found`. */
const netByteChange = (entries: readonly ValueEntry[], found: FoundRows): number =>
  entries.reduce(
    (sum, { key, json }, index) => sum + entrySizeBytes(key, json) - entrySizeBytes(key, rowJson(found[index]?.[0])),
    0,
  );

/**
 * Returns the exclusive upper bound for a scan of the keys that start with `prefix`. Hosts agree only on the sort order
 * of ASCII, so if the prefix ends in any other character this returns `undefined`, and the scan also reads the rows
 * that follow.
 */
function prefixUpperBound(prefix: string): RowKey | undefined {
  const last = prefix.charCodeAt(prefix.length - 1);
  return last < 0x7f ? [SCOPE, prefix.slice(0, -1) + String.fromCharCode(last + 1)] : undefined;
}

/** The values in one store's database, and the quota that limits them. */
export class ValueRowStore {
  readonly #database: Database;
  readonly #quota: Quota;

  constructor(database: Database, quota = DEFAULT_QUOTA) {
    this.#database = database;
    this.#quota = quota;
  }

  /** Returns the value stored under `key`. */
  async read(key: string): Promise<ValueJson> {
    let json: ValueJson = null;
    await this.#database.transact(false, [TABLE], [toRowLookup(key)], ([rows]) => void (json = rowJson(rows?.[0])));
    return json;
  }

  /**
   * Reads one page of the values whose keys start with `prefix`. `after` is the last key of the previous page, if there
   * is one. A page with fewer than `PAGE_ROWS_MAX` values is the last one.
   */
  async list(prefix: string, after?: string | null): Promise<ValueEntry<string>[]> {
    const following = rowsAfter(TABLE, [SCOPE, after || prefix], PAGE_ROWS_MAX, prefixUpperBound(prefix));
    let rows: TableRow[] = [];
    await this.#database.transact(false, [TABLE], after ? [following] : [toRowLookup(prefix), following], (found) => {
      rows = found.flat().filter(([[scope, key]]) => scope === SCOPE && String(key).startsWith(prefix));
      return [];
    });
    return rows.map((row) => ({ key: String(row[0][1]), json: rowText(row) }));
  }

  /** Reads and parses all the values whose keys start with `prefix`, like `Endpoint.values.list`. */
  async listAll<T>(prefix: string): Promise<[key: string, value: T][]> {
    const all: [string, T][] = [];
    for (;;) {
      const page = await this.list(prefix, all.at(-1)?.[0]);
      for (const { key, json } of page) all.push([key, JSON.parse(json) as T]);
      if (page.length < PAGE_ROWS_MAX) return all;
    }
  }

  /**
   * Writes `entry` and its index entries in one commit, unless the condition fails or the value is already stored.
   *
   * @throws {@link ConclaveError} `quota-exceeded` or a database error.
   */
  async write(entry: ValueEntry, { condition, indexEntries = [], isExempt }: WriteOptions): Promise<WriteResult> {
    const { bytesMax, storeBytes } = this.#quota;
    const entries = [entry, ...indexEntries];
    let before: ValueJson = null;
    let after: ValueJson = null;
    await this.#replace(entries, (found, countedBytes) => {
      before = after = rowJson(found[0]?.[0]);
      if (before === entry.json || (condition.kind === "equals" && condition.json !== before)) return [];

      const growth = netByteChange(entries, found);
      const totalBytes = (storeBytes?.() ?? countedBytes) + growth;
      if (!isExempt && growth > 0 && totalBytes > bytesMax) {
        const limited = storeBytes ? "the store" : "the values";
        throw new ConclaveError(
          "quota-exceeded",
          `${limited} cannot exceed ${bytesMax} bytes in total: delete some values`,
        );
      }

      after = entry.json;
      const changes = entries.map(toRowChange);
      if (!storeBytes) changes.push(totalBytesRowChange(totalBytes));
      return changes;
    });
    return { before, after };
  }

  /**
   * Writes a batch of migrated values, ignoring the quota. If a key appears twice, the last entry wins. The same commit
   * writes `checkpoint`, a row of the same table that records the migration's progress.
   */
  writeBatch(batch: readonly ValueEntry[], checkpoint: { readonly key: RowKey; readonly text: string }): Promise<void> {
    const entries = [...new Map(batch.map((entry) => [entry.key, entry])).values()];
    return this.#replace(entries, (found, countedBytes) => {
      const changes = entries.map(toRowChange);
      changes.push([TABLE, checkpoint.key, encodeUtf8(checkpoint.text)]);
      const growth = netByteChange(entries, found);
      if (!this.#quota.storeBytes && growth !== 0) changes.push(totalBytesRowChange(countedBytes + growth));
      return changes;
    });
  }

  /** Runs a write transaction in which `decide` receives the current row of each entry, and the byte counter. */
  #replace(
    entries: readonly ValueEntry[],
    decide: (found: FoundRows, countedBytes: number) => RowChange[],
  ): Promise<void> {
    const lookups = [rowAt(TABLE, COUNTER_KEY), ...entries.map(({ key }) => toRowLookup(key))];
    return this.#database.transact(true, [TABLE], lookups, ([counter, ...found]) =>
      decide(found, Number(rowText(counter?.[0]))),
    );
  }
}
