/**
 * Defines `SqliteBacking`, which hides from `database.ts` the differences in how in-memory and file-backed SQLite
 * databases are opened, replaced and closed.
 */
import fs from "node:fs";
import type { DatabaseSync } from "node:sqlite";
import { storeLockedError } from "../locked_error.js";
import { restrictPermissions, removeIfEmpty } from "./private_file.js";
import { loadSqlite, openPrivateDatabase } from "./sqlite.js";

export interface SqliteBacking {
  /** The name used for the database in error messages. */
  readonly name: string;
  exists(): boolean;
  /**
   * Returns a connection, creating the database if it does not exist. If `isUpgrade` is set, the caller must hold the
   * store's lock.
   */
  connect(isUpgrade: boolean): DatabaseSync;
  disconnect(sqlite: DatabaseSync): void;
  /** Returns a value that changes when the database is replaced or deleted. */
  identity(): unknown;
  /** Revokes other users' permissions on the database's files. Called before a connection's first write. */
  restrictPermissions(): void;
  /** Checkpoints all commits from the write-ahead log into the main file. */
  checkpoint(sqlite: DatabaseSync): void;
}

export function fileBacking(file: string): SqliteBacking {
  return {
    name: file,
    exists: () => fs.existsSync(file),
    connect(isUpgrade) {
      if (isUpgrade) removeIfEmpty(file);
      return openPrivateDatabase(file);
    },
    disconnect: (sqlite) => sqlite.close(),
    identity: () => fs.statSync(file, { bigint: true, throwIfNoEntry: false })?.ino,
    restrictPermissions: () => restrictPermissions(file),
    checkpoint(sqlite) {
      if (Number(sqlite.prepare("PRAGMA wal_checkpoint(FULL)").get()?.["busy"]) !== 0)
        throw storeLockedError(`another program is still reading ${file}`);
    },
  };
}

/**
 * The `SqliteBacking` for an in-memory database. Such a database is lost when its connection closes, so all callers
 * share one connection, which only `remove` closes.
 */
export class MemoryBacking implements SqliteBacking {
  readonly name = "the in-memory store";
  #sqlite: DatabaseSync | undefined;

  exists(): boolean {
    return this.#sqlite !== undefined;
  }

  connect(): DatabaseSync {
    this.#sqlite ??= new (loadSqlite().DatabaseSync)(":memory:");
    return this.#sqlite;
  }

  remove(): void {
    this.#sqlite?.close();
    this.#sqlite = undefined;
  }

  identity(): unknown {
    return this.exists();
  }

  disconnect(): void {}
  restrictPermissions(): void {}
  checkpoint(): void {}
}
