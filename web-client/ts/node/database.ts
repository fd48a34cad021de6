/** A database in a SQLite file. Each table has the columns `key` and `value`, and the values are the same bytes as in IndexedDB. */
import fs from "node:fs";
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { setImmediate } from "node:timers/promises";
import { StoreError } from "../errors.js";
import type { Change, Database, Decide, Lookup, Row } from "../host/host.js";
import { beyond, decodeKey, encodeKey } from "./keys.js";
import { openPrivately, storeError } from "./sqlite.js";

/** "CNCL", in the header of every store. */
const APPLICATION_ID = 0x434e434c;

/** How long to wait while another connection recovers or checkpoints the write-ahead log. */
const BUSY_WAIT_MS = 2_000;

export class FileDatabase implements Database {
  version = 0;
  tables: readonly string[] = [];
  readonly #file: string;
  #sqlite: DatabaseSync | undefined;
  /** At most six statements for each table. */
  readonly #statements = new Map<string, StatementSync>();
  #fence = "";

  /** @throws {@link StoreError} */
  private constructor(file: string, prepare?: (database: FileDatabase) => void) {
    this.#file = file;
    try {
      this.#sqlite = openPrivately(file);
      // On macOS, only `fullfsync` reaches the disk. None of these settings changes the file.
      this.#sqlite.exec(
        `PRAGMA busy_timeout = ${BUSY_WAIT_MS}; PRAGMA synchronous = FULL; PRAGMA fullfsync = 1; PRAGMA checkpoint_fullfsync = 1; PRAGMA secure_delete = FAST`,
      );
      prepare?.(this);
      this.#fence = this.#readFence();
      this.version = this.#pragma("user_version");
      // Mark another program's tables, so that none of them is taken for ours and the file is refused.
      const mark = this.#pragma("application_id") === APPLICATION_ID ? "" : "foreign ";
      this.tables = this.#prepare("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'")
        .all()
        .map(({ name }) => `${mark}${String(name)}`);
    } catch (thrown) {
      this.close();
      throw storeError(file, thrown);
    }
  }

  /** See `Databases.existing`. */
  static existing(file: string): FileDatabase | undefined {
    return fs.existsSync(file) ? new FileDatabase(file) : undefined;
  }

  /** See `Databases.upgrade`. */
  static upgrade(file: string, version: number, tables: readonly string[], changes: readonly Change[]): FileDatabase {
    return new FileDatabase(file, (database) => {
      const sqlite = database.#open();
      sqlite.exec("PRAGMA journal_mode = WAL");
      database.#transaction(true, () => {
        if (database.#pragma("user_version") >= version) throw database.#overtaken();
        sqlite.exec(`PRAGMA application_id = ${APPLICATION_ID}; PRAGMA user_version = ${version}`);
        for (const table of tables)
          sqlite.exec(
            `CREATE TABLE IF NOT EXISTS ${quoted(table)} (key BLOB PRIMARY KEY NOT NULL, value BLOB NOT NULL)`,
          );
        for (const change of changes) database.#write(change);
      });
    });
  }

  async transact(
    isWrite: boolean,
    _tables: readonly string[],
    lookups: readonly Lookup[],
    decide: Decide,
  ): Promise<void> {
    this.#transaction(isWrite, () => {
      if (isWrite && this.#readFence() !== this.#fence) throw this.#overtaken();
      for (const change of decide(lookups.map((lookup) => this.#read(lookup))) ?? []) this.#write(change);
    });
    // SQLite is synchronous. Without this, reading a long history would block the event loop.
    await setImmediate();
  }

  close(): void {
    this.#statements.clear();
    this.#sqlite?.close();
    this.#sqlite = undefined;
  }

  /**
   * A value that changes when another connection commits, or when the file is replaced. That happens only if the lock was lost,
   * for example because its file was deleted. The engine no longer knows what the agent has signed, so it must not write.
   */
  #readFence(): string {
    return `${this.#pragma("data_version")} ${fs.statSync(this.#file, { bigint: true, throwIfNoEntry: false })?.ino}`;
  }

  #overtaken(): StoreError {
    return new StoreError("closed", `another process changed, moved or deleted ${this.#file}: open the agent again`);
  }

  #transaction(isWrite: boolean, work: () => void): void {
    const sqlite = this.#open();
    try {
      sqlite.exec(isWrite ? "BEGIN IMMEDIATE" : "BEGIN");
      work();
      sqlite.exec("COMMIT");
    } catch (thrown) {
      try {
        sqlite.exec("ROLLBACK");
      } catch {
        // After a full disk, SQLite has already rolled back. The first error is the one to report.
      }
      throw storeError(this.#file, thrown);
    }
  }

  #read([table, kind, key, limit]: Lookup): Row[] {
    if (kind === "at") {
      return this.#prepare(`SELECT value FROM ${quoted(table)} WHERE key = ?`)
        .all(encodeKey(key))
        .map(({ value }) => [key, value]);
    }
    const [comparison, end] = kind === "below" ? [">=", beyond(key)] : [">", beyond([])];
    // Some runtimes bind an empty blob as NULL.
    const range = this.#prepare(
      `SELECT key, value FROM ${quoted(table)} WHERE key ${comparison} ifnull(?, x'') AND key < ? ORDER BY key LIMIT ?`,
    );
    return range.all(encodeKey(key), end, limit).map((row) => [decodeKey(row["key"]), row["value"]]);
  }

  #write([table, key, value]: Change): void {
    if (key === undefined) this.#prepare(`DELETE FROM ${quoted(table)}`).run();
    else if (value === undefined) this.#prepare(`DELETE FROM ${quoted(table)} WHERE key = ?`).run(encodeKey(key));
    else
      this.#prepare(
        `INSERT INTO ${quoted(table)} VALUES (?, ifnull(?, x'')) ON CONFLICT (key) DO UPDATE SET value = excluded.value`,
      ).run(encodeKey(key), value as Uint8Array);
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
    if (this.#sqlite === undefined) throw new StoreError("closed", "the store is closed");
    return this.#sqlite;
  }
}

/** The file of a moved agent names its tables, so a name is untrusted. */
function quoted(table: string): string {
  return `"${table.replaceAll('"', '""')}"`;
}
