/**
 * An in-memory database backed by sorted arrays. A read-only endpoint must not modify its store, but its engine still
 * writes, so it runs on an in-memory copy.
 */
import type { RowChange, Database, TransactionCallback, RowKey, RowLookup, TableRow } from "./host.js";
import { ALL_ROWS, rowsWithPrefix } from "./row_lookups.js";

/**
 * Compares two keys element by element. Numbers sort before strings, and a key sorts before any longer key that it is a
 * prefix of.
 */
function compareKeys(one: RowKey, other: RowKey): number {
  for (const [index, part] of one.entries()) {
    const theirs = other[index];
    if (theirs === undefined) return 1;
    if (typeof part !== typeof theirs) return typeof part === "number" ? -1 : 1;
    if (part !== theirs) return part < theirs ? -1 : 1;
  }
  return one.length - other.length;
}

/**
 * Binary-searches for the first row whose key is at least `key`. Returns its index and whether it is an exact match.
 */
function search(rows: readonly TableRow[], key: RowKey): [index: number, isFound: boolean] {
  let low = 0;
  let high = rows.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const order = compareKeys((rows[middle] as TableRow)[0], key);
    if (order === 0) return [middle, true];
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return [low, false];
}

export class MemoryDatabase implements Database {
  #version = 0;
  readonly #tables = new Map<string, TableRow[]>();

  /**
   * Copies `original` into memory. All rows are read in one transaction, so the copy is consistent even if an endpoint
   * is writing to the original.
   */
  static async copyOf(original: Database): Promise<MemoryDatabase> {
    const copy = new MemoryDatabase();
    const { tables } = original;
    copy.#version = original.version;
    const lookups = tables.map((table) => rowsWithPrefix(table, [], ALL_ROWS));
    await original.transact(false, tables, lookups, (found) => {
      // Sort the rows again, because hosts are only guaranteed to order ASCII keys identically.
      const sorted = found.map((rows) => [...rows].sort(([one], [other]) => compareKeys(one, other)));
      for (const [index, table] of tables.entries()) copy.#tables.set(table, sorted[index] ?? []);
      return undefined;
    });
    return copy;
  }

  get version(): number {
    return this.#version;
  }

  get tables(): readonly string[] {
    return [...this.#tables.keys()];
  }

  /** Sets the version, adds any missing tables and applies `changes`. See `Databases.upgrade`. */
  upgrade(version: number, tables: readonly string[], changes: readonly RowChange[]): this {
    this.#version = version;
    for (const table of tables) this.#tables.set(table, this.#tableRows(table));
    for (const change of changes) this.#write(change);
    return this;
  }

  async transact(
    _isWrite: boolean,
    _tables: unknown,
    lookups: readonly RowLookup[],
    decide: TransactionCallback,
  ): Promise<void> {
    for (const change of decide(lookups.map((lookup) => this.#read(lookup))) ?? []) this.#write(change);
  }

  close(): void {}

  #tableRows(table: string): TableRow[] {
    return this.#tables.get(table) ?? [];
  }

  #read([table, kind, key, limit, end]: RowLookup): TableRow[] {
    const rows = this.#tableRows(table);
    const [index, isFound] = search(rows, key);
    if (kind === "at") return rows.slice(index, isFound ? index + 1 : index);
    const isInRange = ([other]: TableRow): boolean =>
      kind === "below" ? key.every((part, at) => part === other[at]) : !end || compareKeys(other, end) < 0;
    const start = kind === "after" && isFound ? index + 1 : index;
    let stop = start;
    while (stop < Math.min(rows.length, start + limit) && isInRange(rows[stop] as TableRow)) stop += 1;
    return rows.slice(start, stop);
  }

  #write([table, key, value]: RowChange): void {
    const rows = this.#tableRows(table);
    if (key === undefined) return void rows.splice(0);
    const [index, isFound] = search(rows, key);
    // Copy the bytes, because they may be a view into wasm memory that the module reuses.
    const added: TableRow[] = value === undefined ? [] : [[key, (value as Uint8Array).slice()]];
    rows.splice(index, isFound ? 1 : 0, ...added);
  }
}
