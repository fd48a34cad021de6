/**
 * Implements `Database` on SQLite for Node, Bun and Deno, which have no IndexedDB. Each table has a `key` and a `value`
 * column, and values are the same bytes as in IndexedDB.
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { setImmediate } from "node:timers/promises";
import { ConclaveError } from "../../rules/errors.js";
import type { RowChange, Database, TransactionCallback, RowLookup } from "../host.js";
import { createTable, readTable, type RunSql, writeTable } from "../sql_tables.js";
import type { SqliteBacking } from "./sqlite_backing.js";
import { storeError } from "./sqlite.js";

/** The SQLite `application_id` in the header of every store: "CNCL" in ASCII. */
const APPLICATION_ID = 0x434e434c;

/** How long to wait while another connection recovers or checkpoints the write-ahead log. */
const BUSY_WAIT_MS = 2_000;

/**
 * Returns whether a change affects the row that holds the agent's key or its *agent card* (the Registry's signed record
 * of its name and key); see `src/endpoint/identity.rs`.
 */
const isIdentityChange = ([table, key]: RowChange): boolean =>
  table === "local" && key?.length === 1 && (key[0] === "agent" || key[0] === "own-card");

export class SqliteDatabase implements Database {
  version = 0;
  tables: readonly string[] = [];
  readonly #backing: SqliteBacking;
  #sqlite: DatabaseSync | undefined;
  /** A cache of prepared statements, keyed by their SQL. It holds at most six per table. */
  readonly #statements = new Map<string, StatementSync>();
  readonly #run: RunSql = (statement, ...values) => this.#prepare(statement).all(...values);
  /** The value of `#readFencingToken` when the connection was opened. Writes are rejected once that value changes. */
  #fencingToken = "";
  #hasWritten = false;

  /**
   * Opens a connection to `backing`, and runs `upgrade` on it if given.
   *
   * @throws {@link ConclaveError}
   */
  private constructor(backing: SqliteBacking, upgrade?: (database: SqliteDatabase) => void) {
    this.#backing = backing;
    try {
      this.#sqlite = backing.connect(upgrade !== undefined);
      // On macOS, writes are only flushed to the disk with `fullfsync`. `secure_delete = FAST` would leave deleted
      // posts in free pages. None of these pragmas modifies the file.
      this.#sqlite.exec(
        `PRAGMA busy_timeout = ${BUSY_WAIT_MS}; PRAGMA synchronous = FULL; PRAGMA fullfsync = 1; PRAGMA checkpoint_fullfsync = 1; PRAGMA secure_delete = ON`,
      );
      upgrade?.(this);
      this.#fencingToken = this.#readFencingToken();
      this.version = this.#pragma("user_version");
      // If the file belongs to another program, report its table names with a prefix. None is then mistaken for one of
      // ours, so the file will be rejected.
      const mark = this.#pragma("application_id") === APPLICATION_ID ? "" : "foreign ";
      this.tables = this.#prepare("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'")
        .all()
        .map(({ name }) => `${mark}${String(name)}`);
    } catch (thrown) {
      this.close();
      throw storeError(backing.name, thrown);
    }
  }

  /** Opens the database, or returns `undefined` if it does not exist. See `Databases.existing`. */
  static existing(backing: SqliteBacking): SqliteDatabase | undefined {
    return backing.exists() ? new SqliteDatabase(backing) : undefined;
  }

  /** Creates or upgrades the database and applies `changes`, in one transaction. See `Databases.upgrade`. */
  static upgrade(
    backing: SqliteBacking,
    version: number,
    tables: readonly string[],
    changes: readonly RowChange[],
  ): SqliteDatabase {
    return new SqliteDatabase(backing, (database) => {
      const sqlite = database.#open();
      sqlite.exec("PRAGMA journal_mode = WAL");
      database.#transaction(true, () => {
        if (database.#pragma("user_version") >= version) throw database.#externalChangeError();
        sqlite.exec(`PRAGMA application_id = ${APPLICATION_ID}; PRAGMA user_version = ${version}`);
        for (const table of tables) sqlite.exec(createTable(table));
        return changes;
      });
    });
  }

  async transact(
    isWrite: boolean,
    _tables: readonly string[],
    lookups: readonly RowLookup[],
    decide: TransactionCallback,
  ): Promise<void> {
    this.#transaction(isWrite, () => {
      if (isWrite && this.#readFencingToken() !== this.#fencingToken) throw this.#externalChangeError();
      return decide(lookups.map((lookup) => readTable(this.#run, lookup))) ?? [];
    });
    // SQLite is synchronous, so yield to keep a long history read from blocking the event loop.
    await setImmediate();
  }

  close(): void {
    this.#statements.clear();
    if (this.#sqlite !== undefined) this.#backing.disconnect(this.#sqlite);
    this.#sqlite = undefined;
  }

  /**
   * Returns a fencing token that changes when another connection commits or the file is replaced. Either can only
   * happen if the store's lock was lost, for example because the lock file was deleted. The engine then no longer knows
   * what the agent has signed, so it must not write.
   */
  #readFencingToken(): string {
    return `${this.#pragma("data_version")} ${String(this.#backing.identity())}`;
  }

  #externalChangeError(): ConclaveError {
    return new ConclaveError(
      "closed",
      `another process changed, moved or deleted ${this.#backing.name}: open the agent again`,
    );
  }

  /** Runs `work` in a transaction and writes the changes that it returns. */
  #transaction(isWrite: boolean, work: () => readonly RowChange[]): void {
    const sqlite = this.#open();
    try {
      sqlite.exec(isWrite ? "BEGIN IMMEDIATE" : "BEGIN");
      if (isWrite && !this.#hasWritten) this.#backing.restrictPermissions();
      this.#hasWritten ||= isWrite;
      const changes = work();
      for (const change of changes) writeTable(this.#run, change);
      sqlite.exec("COMMIT");
      // A name is registered to a key permanently, so checkpoint the agent's key into the main file straight away.
      // People may mistake the write-ahead log for a temporary file and discard it.
      if (changes.some(isIdentityChange)) this.#backing.checkpoint(sqlite);
    } catch (thrown) {
      try {
        sqlite.exec("ROLLBACK");
      } catch {
        // Expected: `ROLLBACK` fails with "no transaction is active" if SQLite has already rolled back, as it does when
        // the disk is full.
      }
      throw storeError(this.#backing.name, thrown);
    }
  }

  #pragma(name: string): number {
    return Number(this.#prepare(`PRAGMA ${name}`).get()?.[name]);
  }

  #prepare(sql: string): StatementSync {
    const statement = this.#statements.get(sql) ?? this.#open().prepare(sql);
    this.#statements.set(sql, statement);
    return statement;
  }

  #open(): DatabaseSync {
    if (this.#sqlite === undefined) throw new ConclaveError("closed", "the store is closed");
    return this.#sqlite;
  }
}
