/**
 * The SQL for reading and writing rows in key order, shared by file-backed stores and Durable Object stores, which both
 * use SQLite. Each table has a `key` and a `value` column.
 */
import type { RowChange, RowLookup, TableRow } from "./host.js";
import { prefixUpperBound, decodeKey, encodeKey } from "./sql_keys.js";

/** A function that runs one SQL statement and returns its rows, with blobs as `Uint8Array`s. */
export type RunSql = (statement: string, ...values: (Uint8Array | number)[]) => readonly Record<string, unknown>[];

/**
 * Quotes a table name for use in SQL. Table names are untrusted, because they come from a file when an agent is moved
 * here from another device.
 */
export const quoteTableName = (table: string): string => `"${table.replaceAll('"', '""')}"`;

/** Returns the SQL statement that creates `table` if it does not exist. */
export const createTable = (table: string): string =>
  `CREATE TABLE IF NOT EXISTS ${quoteTableName(table)} (key BLOB PRIMARY KEY NOT NULL, value BLOB NOT NULL)`;

export function readTable(run: RunSql, [table, kind, key, limit, before]: RowLookup): TableRow[] {
  if (kind === "at")
    return run(`SELECT value FROM ${quoteTableName(table)} WHERE key = ?`, encodeKey(key)).map(({ value }) => [
      key,
      value,
    ]);
  const comparison = kind === "below" ? ">=" : ">";
  const end = kind === "below" ? prefixUpperBound(key) : before ? encodeKey(before) : prefixUpperBound([]);
  // `ifnull` is needed because some runtimes bind an empty blob as NULL.
  const range = `SELECT key, value FROM ${quoteTableName(table)} WHERE key ${comparison} ifnull(?, x'') AND key < ? ORDER BY key LIMIT ?`;
  return run(range, encodeKey(key), end, limit).map((row) => [decodeKey(row["key"]), row["value"]]);
}

export function writeTable(run: RunSql, [table, key, value]: RowChange): void {
  if (key === undefined) run(`DELETE FROM ${quoteTableName(table)}`);
  else if (value === undefined) run(`DELETE FROM ${quoteTableName(table)} WHERE key = ?`, encodeKey(key));
  else
    run(
      `INSERT INTO ${quoteTableName(table)} VALUES (?, ifnull(?, x'')) ON CONFLICT (key) DO UPDATE SET value = excluded.value`,
      encodeKey(key),
      value as Uint8Array,
    );
}
