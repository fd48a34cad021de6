/**
 * An endpoint that is open for reading only must not change its store, but its engine still writes. So it runs on a copy in this
 * database, which keeps sorted arrays in memory.
 */
import type { Change, Database, Decide, Key, Lookup, TableRow } from "./host.js";
import { rowsWithPrefix } from "./lookups.js";

/** The highest limit that IndexedDB takes. */
const ALL_ROWS = 2 ** 32 - 1;

/** Numbers sort before strings, and a prefix before a longer key. */
function compareKeys(one: Key, other: Key): number {
  for (const [index, part] of one.entries()) {
    const theirs = other[index];
    if (theirs === undefined) return 1;
    if (typeof part !== typeof theirs) return typeof part === "number" ? -1 : 1;
    if (part !== theirs) return part < theirs ? -1 : 1;
  }
  return one.length - other.length;
}

/** A binary search for the first row whose key is not below `key`, and whether that row has the key. */
function search(rows: readonly TableRow[], key: Key): [index: number, isFound: boolean] {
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

  /** Copies every row in one transaction. So the copy is consistent, even while an endpoint writes to the original. */
  static async copyOf(original: Database): Promise<MemoryDatabase> {
    const copy = new MemoryDatabase();
    const { tables } = original;
    copy.#version = original.version;
    const lookups = tables.map((table) => rowsWithPrefix(table, [], ALL_ROWS));
    await original.transact(false, tables, lookups, (found) => {
      // Hosts agree only on the order of ASCII.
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

  /** See `Databases.upgrade`. */
  upgrade(version: number, tables: readonly string[], changes: readonly Change[]): this {
    this.#version = version;
    for (const table of tables) this.#tables.set(table, this.#rowsOf(table));
    for (const change of changes) this.#write(change);
    return this;
  }

  async transact(_isWrite: boolean, _tables: unknown, lookups: readonly Lookup[], decide: Decide): Promise<void> {
    for (const change of decide(lookups.map((lookup) => this.#read(lookup))) ?? []) this.#write(change);
  }

  close(): void {}

  #rowsOf(table: string): TableRow[] {
    return this.#tables.get(table) ?? [];
  }

  #read([table, kind, key, limit, end]: Lookup): TableRow[] {
    const rows = this.#rowsOf(table);
    const [index, isFound] = search(rows, key);
    if (kind === "at") return rows.slice(index, isFound ? index + 1 : index);
    const isInRange = ([other]: TableRow): boolean =>
      kind === "below" ? key.every((part, at) => part === other[at]) : !end || compareKeys(other, end) < 0;
    const start = kind === "after" && isFound ? index + 1 : index;
    let stop = start;
    while (stop < Math.min(rows.length, start + limit) && isInRange(rows[stop] as TableRow)) stop += 1;
    return rows.slice(start, stop);
  }

  #write([table, key, value]: Change): void {
    const rows = this.#rowsOf(table);
    if (key === undefined) return void rows.splice(0);
    const [index, isFound] = search(rows, key);
    // The bytes may be in the wasm module's memory, which it reuses.
    const added: TableRow[] = value === undefined ? [] : [[key, (value as Uint8Array).slice()]];
    rows.splice(index, isFound ? 1 : 0, ...added);
  }
}
