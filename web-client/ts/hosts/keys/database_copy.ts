/**
 * Reads and writes whole databases without knowing their schema. Moving an agent to another device copies its entire
 * store, but only the wasm module knows which tables the store contains.
 */
import type { Database, Databases, RowChange, RowKey, RowRange } from "../host.js";
import { rowAt, rowsAfter, rowsWithPrefix } from "../row_lookups.js";
import { readRows, withDatabase } from "../row_access.js";

/** A page of rows from one table. `values[i]` is the value of `keys[i]`. */
export interface TableChunk {
  readonly table: string;
  readonly keys: RowKey[];
  readonly values: Uint8Array[];
}

/** The maximum number of rows in a page. */
const PAGE_ROWS = 256;

/**
 * Reads the values stored under `keys`. A missing table yields no values. Returns `undefined` only if the database is
 * missing or empty, because one that fails to open must not look safe to overwrite.
 */
export function readValues(
  databases: Databases,
  name: string,
  table: string,
  keys: RowKey[],
): Promise<(Uint8Array | undefined)[] | undefined> {
  return withDatabase(databases.existing(name), async (database) => {
    if (!database.tables.includes(table)) return database.tables.length > 0 ? [] : undefined;
    return Promise.all(
      keys.map(async (key) => (await readRows(database, rowAt(table, key)))[0]?.[1] as Uint8Array | undefined),
    );
  });
}

/**
 * Passes every row of a database to `visit`, one page at a time. Each table yields at least one page, which may be
 * empty. The caller must hold the store's lock.
 */
export function readPages(
  databases: Databases,
  name: string,
  visit: (page: TableChunk) => Promise<void>,
): Promise<void> {
  return withDatabase(databases.existing(name), async (database) => {
    for (const table of database.tables) for await (const page of readRange(database, { table })) await visit(page);
  });
}

/** Yields the rows of a range, one page at a time. The last page may be empty. */
export async function* readRange(database: Database, range: RowRange): AsyncGenerator<TableChunk> {
  const { table, end } = range;
  let { after } = range;
  do {
    const isFromStart = after === undefined && end === undefined;
    const lookup = isFromStart ? rowsWithPrefix(table, [], PAGE_ROWS) : rowsAfter(table, after ?? [], PAGE_ROWS, end);
    const rows = await readRows(database, lookup);
    after = rows[PAGE_ROWS - 1]?.[0];
    yield { table, keys: rows.map(([key]) => key), values: rows.map(([, value]) => value as Uint8Array) };
  } while (after !== undefined);
}

/** Returns the changes that write a page of rows. */
export const toChanges = ({ table, keys, values }: TableChunk): RowChange[] =>
  keys.map((key, index) => [table, key, values[index]]);

/** Atomically creates a database containing the rows in `pages`. The database must not already exist. */
export async function createDatabase(databases: Databases, name: string, pages: readonly TableChunk[]): Promise<void> {
  const changes = pages.flatMap(toChanges);
  (await databases.upgrade(name, 1, [...new Set(pages.map(({ table }) => table))], () => changes))?.close();
}
