/**
 * Helpers that read and write database rows directly, for rows that are needed before the wasm module has loaded or
 * that only TypeScript code uses.
 */
import type { Database, Databases, TransactionCallback, RowKey, RowLookup, TableRow } from "./host.js";
import { rowAt, rowsWithPrefix } from "./row_lookups.js";

const DELETE_BATCH_ROWS = 512;

export async function readRows(database: Database, lookup: RowLookup): Promise<readonly TableRow[]> {
  let rows: readonly TableRow[] = [];
  await database.transact(false, [lookup[0]], [lookup], ([found = []]) => void (rows = found));
  return rows;
}

/** Deletes all rows whose key starts with `prefix`, in as many transactions as that takes. */
export async function deleteRowsWithPrefix(database: Database, table: string, prefix: RowKey): Promise<void> {
  const page = rowsWithPrefix(table, prefix, DELETE_BATCH_ROWS);
  for (let deleted = DELETE_BATCH_ROWS; deleted === DELETE_BATCH_ROWS; ) {
    await database.transact(true, [table], [page], ([rows = []]) => {
      deleted = rows.length;
      return rows.map(([key]) => [table, key, undefined]);
    });
  }
}

/**
 * Runs `use` on the database once it has opened, and closes the database afterwards. Returns `undefined` if the
 * database does not exist.
 */
export async function withDatabase<T>(
  opening: Promise<Database | undefined>,
  use: (database: Database) => Promise<T>,
): Promise<T | undefined> {
  const database = await opening;
  return database && use(database).finally(() => database.close());
}

/** Returns accessors for one row of a single-table database. The first write creates the database. */
export function singleRowAccessor(databases: Databases, name: string, table: string, key: RowKey) {
  const change = (lookups: readonly RowLookup[], decide: TransactionCallback) =>
    withDatabase(
      databases.upgrade(name, 1, [table], () => []),
      (database) => database.transact(true, [table], lookups, decide),
    );
  return {
    read: () =>
      withDatabase(databases.existing(name), async (database) => (await readRows(database, rowAt(table, key)))[0]?.[1]),
    write: (value: unknown) => change([], () => [[table, key, value]]),
    /** Writes `value` only if the row does not already have one. */
    writeFirst: (value: unknown) =>
      change([rowAt(table, key)], ([found]) => (found?.[0]?.[1] ? [] : [[table, key, value]])),
  };
}
