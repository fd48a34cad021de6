/**
 * An agent in a Durable Object has neither IndexedDB nor files, so its databases lie in the object's SQLite. Several can share one
 * object, beside the app's own tables.
 *
 * A commit does not wait for the disk. The runtime holds back everything that the object sends until its earlier writes are durable.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { Change, Database, Decide, Lookup, TableRow } from "../host.js";
import { createTable, sqlName, readTable, type RunSql, writeTable } from "../sql_tables.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { tagOf } from "../../rules/util/kinds.js";
import { readPacked, writePacked } from "./packed_table.js";
import type { ObjectStorage } from "./storage.js";

/** An object cannot set SQLite's `user_version`, so this is stored as a value. */
type Layout = Pick<Database, "version" | "tables">;

/** The table that has nearly all of a large store's bytes. To save room, several of its rows share one row of SQLite. */
const PACKED_TABLE = "certified_records";

const readerOf = (table: string) => (table === PACKED_TABLE ? readPacked : readTable);
const writerOf = (table: string) => (table === PACKED_TABLE ? writePacked : writeTable);

const DELETED_AT_ONCE = 2_000;

const layoutKey = (name: string): string => `conclave.database.${name}`;

/**
 * Only earlier builds made tables whose names begin with `conclave_`. This one can neither read such a table, nor erase a user from it.
 *
 * @throws `pre-reset`
 */
export function refuseOlderTables({ sql }: ObjectStorage): void {
  const statement = "SELECT name FROM sqlite_master WHERE type = 'table' AND name GLOB 'conclave_*' LIMIT 1";
  const [table] = typed(() => sql.exec(statement).toArray());
  if (table === undefined) return;
  throw new ConclaveError(
    "pre-reset",
    `the table ${String(table["name"])} is from version 0.5.0 or earlier, and can no longer be read: use the build that wrote it, or delete the object's storage. If the table is your app's own, rename it`,
  );
}

export class ObjectDatabase implements Database {
  readonly version: number;
  readonly tables: readonly string[];
  readonly #storage: ObjectStorage;
  readonly #name: string;
  #isClosed = false;

  private constructor(storage: ObjectStorage, name: string, { version, tables }: Layout) {
    this.#storage = storage;
    this.#name = name;
    this.version = version;
    this.tables = tables;
  }

  /** See `Databases.existing`. */
  static existing(storage: ObjectStorage, name: string): ObjectDatabase | undefined {
    const layout = typed(() => storage.kv.get<Layout>(layoutKey(name)));
    return layout && new ObjectDatabase(storage, name, layout);
  }

  /** See `Databases.upgrade`. */
  static upgrade(storage: ObjectStorage, name: string, wanted: Layout, changes: readonly Change[]): ObjectDatabase {
    const before = ObjectDatabase.existing(storage, name);
    if (before !== undefined && before.version >= wanted.version)
      throw new ConclaveError("closed", `the database "${name}" was upgraded meanwhile: open it again`);
    const layout = { version: wanted.version, tables: [...new Set([...(before?.tables ?? []), ...wanted.tables])] };
    const database = new ObjectDatabase(storage, name, layout);
    database.#commit(changes, () => {
      // Without row ids, a write changes one billed row and not two.
      for (const table of wanted.tables) database.#run(`${createTable(database.#own(table))} WITHOUT ROWID`);
      storage.kv.put(layoutKey(name), layout);
    });
    return database;
  }

  async transact(
    _isWrite: boolean,
    _tables: readonly string[],
    lookups: readonly Lookup[],
    decide: Decide,
  ): Promise<void> {
    // Nothing is awaited, so no other code runs between the reads and the writes.
    const changes = decide(this.readNow(lookups)) ?? [];
    if (changes.length > 0) this.#commit(changes);
  }

  readNow(lookups: readonly Lookup[]): TableRow[][] {
    if (this.#isClosed) throw new ConclaveError("closed", "the store is closed");
    return typed(() => lookups.map(([table, ...rest]) => readerOf(table)(this.#run, [this.#own(table), ...rest])));
  }

  /** Returns whether rows may be left. Dropping a table reads all of it, which can take longer than an object may compute. */
  deleteSomeRows(): boolean {
    return this.tables.some((table) => {
      const own = sqlName(this.#own(table));
      const statement = `DELETE FROM ${own} WHERE key IN (SELECT key FROM ${own} LIMIT ${DELETED_AT_ONCE}) RETURNING 1`;
      return typed(() => this.#run(statement)).length === DELETED_AT_ONCE;
    });
  }

  /** Deletes the database. */
  remove(): void {
    this.#commit([], () => {
      for (const table of this.tables) this.#run(`DROP TABLE ${sqlName(this.#own(table))}`);
      this.#storage.kv.delete(layoutKey(this.#name));
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  #commit(changes: readonly Change[], prepare?: () => void): void {
    typed(() =>
      this.#storage.transactionSync(() => {
        prepare?.();
        for (const [table, ...rest] of changes) writerOf(table)(this.#run, [this.#own(table), ...rest]);
      }),
    );
  }

  /** The table's name in SQLite, which keeps it apart from the tables of the app and of other databases. */
  #own(table: string): string {
    return `conclave/${this.#name}/${table}`;
  }

  readonly #run: RunSql = (statement, ...values) => {
    const rows = this.#storage.sql.exec(statement, ...values).toArray();
    for (const row of rows)
      for (const [column, value] of Object.entries(row))
        if (tagOf(value) === "ArrayBuffer") row[column] = new Uint8Array(value as ArrayBuffer);
    return rows;
  };
}

function typed<T>(work: () => T): T {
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
