/**
 * Implements `Database` on a Durable Object's SQLite storage, because an agent there has neither IndexedDB nor files.
 * Several databases can share one object, alongside the app's own tables.
 *
 * A commit does not wait for the disk, because the runtime holds back all of the object's outgoing messages until its
 * earlier writes are durable.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { RowChange, Database, TransactionCallback, RowLookup, TableRow } from "../host.js";
import { createTable, quoteTableName, readTable, type RunSql, writeTable } from "../sql_tables.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { typeTag } from "../../rules/util/type_guards.js";
import { readPacked, writePacked } from "./packed_table.js";
import type { ObjectStorage } from "./storage.js";

/**
 * A database's version and table names. They are kept in the object's key-value storage, because a Durable Object
 * cannot set SQLite's `user_version`.
 */
type DatabaseSchema = Pick<Database, "version" | "tables">;

/**
 * The table that accounts for nearly all of a large store's size. To save space, several of its rows are packed into
 * each SQLite row.
 */
const PACKED_TABLE = "certified_records";

const tableReader = (table: string) => (table === PACKED_TABLE ? readPacked : readTable);
const tableWriter = (table: string) => (table === PACKED_TABLE ? writePacked : writeTable);

const DELETE_BATCH_ROWS = 2_000;

const schemaKey = (name: string): string => `conclave.database.${name}`;

export class ObjectDatabase implements Database {
  readonly version: number;
  readonly tables: readonly string[];
  readonly #storage: ObjectStorage;
  readonly #name: string;
  #isClosed = false;

  private constructor(storage: ObjectStorage, name: string, { version, tables }: DatabaseSchema) {
    this.#storage = storage;
    this.#name = name;
    this.version = version;
    this.tables = tables;
  }

  /** Opens a database, or returns `undefined` if it does not exist. Implements `Databases.existing`. */
  static existing(storage: ObjectStorage, name: string): ObjectDatabase | undefined {
    const layout = withStorageErrors(() => storage.kv.get<DatabaseSchema>(schemaKey(name)));
    return layout && new ObjectDatabase(storage, name, layout);
  }

  /** Creates or upgrades a database and applies `changes`, in one transaction. Implements `Databases.upgrade`. */
  static upgrade(
    storage: ObjectStorage,
    name: string,
    wanted: DatabaseSchema,
    changes: readonly RowChange[],
  ): ObjectDatabase {
    const before = ObjectDatabase.existing(storage, name);
    if (before !== undefined && before.version >= wanted.version)
      throw new ConclaveError("closed", `the database "${name}" was upgraded concurrently: open it again`);
    const layout = { version: wanted.version, tables: [...new Set([...(before?.tables ?? []), ...wanted.tables])] };
    const database = new ObjectDatabase(storage, name, layout);
    database.#commit(changes, () => {
      // With `WITHOUT ROWID`, a write is billed as one row instead of two.
      for (const table of wanted.tables)
        database.#run(`${createTable(database.#prefixedTableName(table))} WITHOUT ROWID`);
      storage.kv.put(schemaKey(name), layout);
    });
    return database;
  }

  async transact(
    _isWrite: boolean,
    _tables: readonly string[],
    lookups: readonly RowLookup[],
    decide: TransactionCallback,
  ): Promise<void> {
    // Nothing is awaited, so no other code runs between the reads and the writes.
    const changes = decide(this.readNow(lookups)) ?? [];
    if (changes.length > 0) this.#commit(changes);
  }

  readNow(lookups: readonly RowLookup[]): TableRow[][] {
    if (this.#isClosed) throw new ConclaveError("closed", "the store is closed");
    return withStorageErrors(() =>
      lookups.map(([table, ...rest]) => tableReader(table)(this.#run, [this.#prefixedTableName(table), ...rest])),
    );
  }

  /**
   * Deletes a batch of rows, and returns whether any may remain. Call it until the tables are empty before dropping
   * them, because dropping a table reads all of it, which can exceed the object's CPU time limit.
   */
  deleteSomeRows(): boolean {
    return this.tables.some((table) => {
      const own = quoteTableName(this.#prefixedTableName(table));
      const statement = `DELETE FROM ${own} WHERE key IN (SELECT key FROM ${own} LIMIT ${DELETE_BATCH_ROWS}) RETURNING 1`;
      return withStorageErrors(() => this.#run(statement)).length === DELETE_BATCH_ROWS;
    });
  }

  /** Deletes the database. */
  remove(): void {
    this.#commit([], () => {
      for (const table of this.tables) this.#run(`DROP TABLE ${quoteTableName(this.#prefixedTableName(table))}`);
      this.#storage.kv.delete(schemaKey(this.#name));
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  #commit(changes: readonly RowChange[], prepare?: () => void): void {
    withStorageErrors(() =>
      this.#storage.transactionSync(() => {
        prepare?.();
        for (const [table, ...rest] of changes)
          tableWriter(table)(this.#run, [this.#prefixedTableName(table), ...rest]);
      }),
    );
  }

  /**
   * Returns a table's name in SQLite, prefixed so that it cannot collide with the tables of the app or of other
   * databases.
   */
  #prefixedTableName(table: string): string {
    return `conclave/${this.#name}/${table}`;
  }

  readonly #run: RunSql = (statement, ...values) => {
    const rows = this.#storage.sql.exec(statement, ...values).toArray();
    for (const row of rows)
      for (const [column, value] of Object.entries(row))
        if (typeTag(value) === "ArrayBuffer") row[column] = new Uint8Array(value as ArrayBuffer);
    return rows;
  };
}

function withStorageErrors<T>(work: () => T): T {
  try {
    return work();
  } catch (cause) {
    if (cause instanceof ConclaveError) throw cause;
    const problem = describeError(cause);
    if (problem.includes("SQLITE_FULL"))
      throw new ConclaveError("quota-exceeded", "the object's storage is full", { cause, retryable: true });
    throw new ConclaveError("persistence-failed", `the object's storage failed: ${problem}`, { cause });
  }
}
