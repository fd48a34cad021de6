/**
 * A store in a file and one in a Durable Object both keep their tables in SQLite. This is the SQL that they share, to read and write rows
 * in key order. Each table has the columns `key` and `value`.
 */
import type { Change, Lookup, TableRow } from "./host.js";
import { beyond, decodeKey, encodeKey } from "./sql_keys.js";

/** Runs one statement and returns its rows. A blob is a `Uint8Array`. */
export type RunSql = (statement: string, ...values: (Uint8Array | number)[]) => readonly Record<string, unknown>[];

/** Quotes a table's name. It is untrusted: when an agent moves here from another device, the names come from a file. */
export const sqlName = (table: string): string => `"${table.replaceAll('"', '""')}"`;

/** The statement that creates a missing table. */
export const createTable = (table: string): string =>
  `CREATE TABLE IF NOT EXISTS ${sqlName(table)} (key BLOB PRIMARY KEY NOT NULL, value BLOB NOT NULL)`;

export function readTable(run: RunSql, [table, kind, key, limit, before]: Lookup): TableRow[] {
  if (kind === "at")
    return run(`SELECT value FROM ${sqlName(table)} WHERE key = ?`, encodeKey(key)).map(({ value }) => [key, value]);
  const comparison = kind === "below" ? ">=" : ">";
  const end = kind === "below" ? beyond(key) : before ? encodeKey(before) : beyond([]);
  // Some runtimes bind an empty blob as NULL.
  const range = `SELECT key, value FROM ${sqlName(table)} WHERE key ${comparison} ifnull(?, x'') AND key < ? ORDER BY key LIMIT ?`;
  return run(range, encodeKey(key), end, limit).map((row) => [decodeKey(row["key"]), row["value"]]);
}

export function writeTable(run: RunSql, [table, key, value]: Change): void {
  if (key === undefined) run(`DELETE FROM ${sqlName(table)}`);
  else if (value === undefined) run(`DELETE FROM ${sqlName(table)} WHERE key = ?`, encodeKey(key));
  else
    run(
      `INSERT INTO ${sqlName(table)} VALUES (?, ifnull(?, x'')) ON CONFLICT (key) DO UPDATE SET value = excluded.value`,
      encodeKey(key),
      value as Uint8Array,
    );
}
