import { readRows, withDatabase } from "../rows.js";
/** The maximum number of rows in a page. */
const PAGE_ROWS = 256;
/**
 * Reads the values at some keys. Returns `undefined` only for a missing or empty database: one that fails to open must not look
 * free to overwrite. A missing table has no values.
 */
export function readValues(databases, name, table, keys) {
  return withDatabase(databases.existing(name), async (database) => {
    if (!database.tables.includes(table)) return database.tables.length > 0 ? [] : undefined;
    return Promise.all(keys.map(async (key) => (await readRows(database, [table, "at", key, 1]))[0]?.[1]));
  });
}
/** Passes every row to `visit`. Each table gives at least one page, which may be empty. The caller must hold the store's lock. */
export function readPages(databases, name, visit) {
  return withDatabase(databases.existing(name), async (database) => {
    for (const table of database.tables) {
      for (let after = []; after !== undefined; ) {
        const rows = await readRows(database, [table, after.length > 0 ? "after" : "below", after, PAGE_ROWS]);
        after = rows[PAGE_ROWS - 1]?.[0];
        await visit({ table, keys: rows.map(([key]) => key), values: rows.map(([, value]) => value) });
      }
    }
  });
}
/** Creates a database with all of these rows, or creates nothing. The database must not exist. */
export async function createDatabase(databases, name, pages) {
  const changes = pages.flatMap(({ table, keys, values }) => keys.map((key, index) => [table, key, values[index]]));
  (await databases.upgrade(name, 1, [...new Set(pages.map(({ table }) => table))], () => changes))?.close();
}
