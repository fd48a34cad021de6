import { beyond, decodeKey, encodeKey } from "./sql_keys.js";
/** The file of a moved agent names its tables, so a name is untrusted. */
export const quoted = (table) => `"${table.replaceAll('"', '""')}"`;
/** The statement that creates a missing table. */
export const createTable = (table) =>
  `CREATE TABLE IF NOT EXISTS ${quoted(table)} (key BLOB PRIMARY KEY NOT NULL, value BLOB NOT NULL)`;
export function readTable(run, [table, kind, key, limit]) {
  if (kind === "at")
    return run(`SELECT value FROM ${quoted(table)} WHERE key = ?`, encodeKey(key)).map(({ value }) => [key, value]);
  const [comparison, end] = kind === "below" ? [">=", beyond(key)] : [">", beyond([])];
  // Some runtimes bind an empty blob as NULL.
  const range = `SELECT key, value FROM ${quoted(table)} WHERE key ${comparison} ifnull(?, x'') AND key < ? ORDER BY key LIMIT ?`;
  return run(range, encodeKey(key), end, limit).map((row) => [decodeKey(row["key"]), row["value"]]);
}
export function writeTable(run, [table, key, value]) {
  if (key === undefined) run(`DELETE FROM ${quoted(table)}`);
  else if (value === undefined) run(`DELETE FROM ${quoted(table)} WHERE key = ?`, encodeKey(key));
  else
    run(
      `INSERT INTO ${quoted(table)} VALUES (?, ifnull(?, x'')) ON CONFLICT (key) DO UPDATE SET value = excluded.value`,
      encodeKey(key),
      value,
    );
}
