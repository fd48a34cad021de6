/** A SQLite database in memory is opened, replaced and closed differently from one in a file. `Medium` hides that from `database.ts`. */
import fs from "node:fs";
import type { DatabaseSync } from "node:sqlite";
import { locked } from "../locked.js";
import { closeToOthers, removeIfEmpty } from "./private_file.js";
import { loadSqlite, openPrivately } from "./sqlite.js";

export interface Medium {
  /** How errors name the database. */
  readonly name: string;
  exists(): boolean;
  /** Returns a connection, and creates the database if it is missing. `isUpgrade` implies that the caller has the store's lock. */
  connect(isUpgrade: boolean): DatabaseSync;
  disconnect(sqlite: DatabaseSync): void;
  /** Changes when the database is replaced or deleted. */
  identity(): unknown;
  /** Takes other users' rights from the files. Called before a connection first writes. */
  protect(): void;
  /** Moves all commits into the main file. */
  consolidate(sqlite: DatabaseSync): void;
}

export function inFile(file: string): Medium {
  return {
    name: file,
    exists: () => fs.existsSync(file),
    connect(isUpgrade) {
      if (isUpgrade) removeIfEmpty(file);
      return openPrivately(file);
    },
    disconnect: (sqlite) => sqlite.close(),
    identity: () => fs.statSync(file, { bigint: true, throwIfNoEntry: false })?.ino,
    protect: () => closeToOthers(file),
    consolidate(sqlite) {
      if (Number(sqlite.prepare("PRAGMA wal_checkpoint(FULL)").get()?.["busy"]) !== 0)
        throw locked(`another program keeps reading ${file}`);
    },
  };
}

/** A database in memory ends with its connection. So all users share one connection, which only `remove` closes. */
export class InMemory implements Medium {
  readonly name = "the store in memory";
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
  protect(): void {}
  consolidate(): void {}
}
