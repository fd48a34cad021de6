/**
 * A database in a Durable Object's SQLite. Several can share one object, beside the app's own tables.
 *
 * A commit does not wait for the disk. The runtime holds back everything that the object sends until its earlier writes are durable.
 */
import { StoreError } from "../errors.js";
import { createTable, quoted, readTable, writeTable } from "../host/sql_tables.js";
import { describeError } from "../util/foreign_error.js";
import { tagOf } from "../util/kinds.js";
const layoutKey = (name) => `conclave.database.${name}`;
export class ObjectDatabase {
  version;
  tables;
  #storage;
  #name;
  #isClosed = false;
  constructor(storage, name, { version, tables }) {
    this.#storage = storage;
    this.#name = name;
    this.version = version;
    this.tables = tables;
  }
  /** See `Databases.existing`. */
  static existing(storage, name) {
    const layout = typed(() => storage.kv.get(layoutKey(name)));
    return layout && new ObjectDatabase(storage, name, layout);
  }
  /** See `Databases.upgrade`. */
  static upgrade(storage, name, wanted, changes) {
    const before = ObjectDatabase.existing(storage, name);
    if (before !== undefined && before.version >= wanted.version)
      throw new StoreError("closed", `the database "${name}" was upgraded meanwhile: open it again`);
    const layout = { version: wanted.version, tables: [...new Set([...(before?.tables ?? []), ...wanted.tables])] };
    const database = new ObjectDatabase(storage, name, layout);
    database.#commit(changes, () => {
      // Without row ids, a write changes one billed row and not two.
      for (const table of wanted.tables) database.#run(`${createTable(database.#own(table))} WITHOUT ROWID`);
      storage.kv.put(layoutKey(name), layout);
    });
    return database;
  }
  async transact(_isWrite, _tables, lookups, decide) {
    if (this.#isClosed) throw new StoreError("closed", "the store is closed");
    // Nothing is awaited, so no other code runs between the reads and the writes.
    const answers = typed(() => lookups.map(([table, ...rest]) => readTable(this.#run, [this.#own(table), ...rest])));
    const changes = decide(answers) ?? [];
    if (changes.length > 0) this.#commit(changes);
  }
  /** Deletes the database. */
  remove() {
    this.#commit([], () => {
      for (const table of this.tables) this.#run(`DROP TABLE ${quoted(this.#own(table))}`);
      this.#storage.kv.delete(layoutKey(this.#name));
    });
  }
  close() {
    this.#isClosed = true;
  }
  #commit(changes, prepare) {
    typed(() =>
      this.#storage.transactionSync(() => {
        prepare?.();
        for (const [table, ...rest] of changes) writeTable(this.#run, [this.#own(table), ...rest]);
      }),
    );
  }
  #own(table) {
    return `conclave/${this.#name}/${table}`;
  }
  #run = (statement, ...values) => {
    const rows = this.#storage.sql.exec(statement, ...values).toArray();
    for (const row of rows)
      for (const [column, value] of Object.entries(row))
        if (tagOf(value) === "ArrayBuffer") row[column] = new Uint8Array(value);
    return rows;
  };
}
function typed(work) {
  try {
    return work();
  } catch (cause) {
    if (cause instanceof StoreError) throw cause;
    const problem = describeError(cause);
    if (problem.includes("SQLITE_FULL"))
      throw new StoreError("quota-exceeded", "the object's storage is full", { cause, retryable: true });
    throw new StoreError("persistence", `the object's storage failed: ${problem}`, { cause });
  }
}
