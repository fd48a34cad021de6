export async function readRows(database, lookup) {
  let rows = [];
  await database.transact(false, [lookup[0]], [lookup], ([found = []]) => void (rows = found));
  return rows;
}
/** Runs `use` while a database is open. Returns `undefined` if the database does not exist. */
export async function withDatabase(opening, use) {
  const database = await opening;
  return database && use(database).finally(() => database.close());
}
/** One row in a database of one table. The first write creates the database. */
export function singleRow(databases, name, table, key) {
  const change = (lookups, decide) =>
    withDatabase(
      databases.upgrade(name, 1, [table], () => []),
      (database) => database.transact(true, [table], lookups, decide),
    );
  return {
    read: () =>
      withDatabase(
        databases.existing(name),
        async (database) => (await readRows(database, [table, "at", key, 1]))[0]?.[1],
      ),
    write: (value) => change([], () => [[table, key, value]]),
    /** Keeps a value that is already there. */
    writeFirst: (value) => change([[table, "at", key, 1]], ([found]) => (found?.[0]?.[1] ? [] : [[table, key, value]])),
  };
}
