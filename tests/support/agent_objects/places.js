// @ts-nocheck
// Searches an object's storage, without opening its agent.

export function tablesOf({ sql }) {
  const rows = sql.exec("SELECT name FROM sqlite_master WHERE type = 'table' AND name GLOB 'conclave*'");
  return rows.toArray().map(({ name }) => name);
}

/** The tables and the keys of `kv` that contain a text. */
export function placesOf(storage, text) {
  const { sql, kv } = storage;
  const has = (cell) => (cell instanceof ArrayBuffer ? new TextDecoder().decode(cell) : String(cell)).includes(text);
  const tables = tablesOf(storage).filter((name) => [...sql.exec(`SELECT * FROM "${name}"`).raw()].flat().some(has));
  return [...tables, ...[...kv.list()].filter((row) => has(JSON.stringify(row))).map(([key]) => key)];
}
