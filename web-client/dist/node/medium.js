/** Where a SQLite database keeps its pages: in a file, or in memory. */
import fs from "node:fs";
import { locked } from "../tabs/lock.js";
import { closeToOthers, removeIfEmpty } from "./private_file.js";
import { loadSqlite, openPrivately } from "./sqlite.js";
export function inFile(file) {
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
export class InMemory {
  name = "the store in memory";
  #sqlite;
  exists() {
    return this.#sqlite !== undefined;
  }
  connect() {
    this.#sqlite ??= new (loadSqlite().DatabaseSync)(":memory:");
    return this.#sqlite;
  }
  remove() {
    this.#sqlite?.close();
    this.#sqlite = undefined;
  }
  identity() {
    return this.exists();
  }
  disconnect() {}
  protect() {}
  consolidate() {}
}
