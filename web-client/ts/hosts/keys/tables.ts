/**
 * To move an agent to another device, its whole store is copied, but only the wasm module knows the store's tables. This reads and writes
 * databases without knowing their tables.
 */
import type { Databases, Key } from "../host.js";
import { rowAt, rowsAfter, rowsWithPrefix } from "../lookups.js";
import { readRows, withDatabase } from "../rows.js";

/** Some rows of one table. `values[i]` belongs to `keys[i]`. */
export interface TableChunk {
  readonly table: string;
  readonly keys: Key[];
  readonly values: Uint8Array[];
}

/** The maximum number of rows in a page. */
const PAGE_ROWS = 256;

/**
 * Reads the values at some keys. Returns `undefined` only for a missing or empty database: one that fails to open must not look
 * free to overwrite. A missing table has no values.
 */
export function readValues(
  databases: Databases,
  name: string,
  table: string,
  keys: Key[],
): Promise<(Uint8Array | undefined)[] | undefined> {
  return withDatabase(databases.existing(name), async (database) => {
    if (!database.tables.includes(table)) return database.tables.length > 0 ? [] : undefined;
    return Promise.all(
      keys.map(async (key) => (await readRows(database, rowAt(table, key)))[0]?.[1] as Uint8Array | undefined),
    );
  });
}

/** Passes every row to `visit`. Each table gives at least one page, which may be empty. The caller must hold the store's lock. */
export function readPages(
  databases: Databases,
  name: string,
  visit: (page: TableChunk) => Promise<void>,
): Promise<void> {
  return withDatabase(databases.existing(name), async (database) => {
    for (const table of database.tables) {
      for (let after: Key | undefined = []; after !== undefined; ) {
        const lookup = after.length > 0 ? rowsAfter(table, after, PAGE_ROWS) : rowsWithPrefix(table, [], PAGE_ROWS);
        const rows = await readRows(database, lookup);
        after = rows[PAGE_ROWS - 1]?.[0];
        await visit({ table, keys: rows.map(([key]) => key), values: rows.map(([, value]) => value as Uint8Array) });
      }
    }
  });
}

/** Creates a database with all of these rows, or creates nothing. The database must not exist. */
export async function createDatabase(databases: Databases, name: string, pages: readonly TableChunk[]): Promise<void> {
  const changes = pages.flatMap(({ table, keys, values }) =>
    keys.map((key, index) => [table, key, values[index]] as const),
  );
  (await databases.upgrade(name, 1, [...new Set(pages.map(({ table }) => table))], () => changes))?.close();
}
