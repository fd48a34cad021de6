// Reads and modifies the Durable Objects' databases directly on disk, without waking the objects.

import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";

/**
 * Lists the shards' database files. Excludes the runtime's own database, which stores their alarms.
 * @param {string} state
 */
function shardFiles(state) {
  // The folder name is prefixed with the Worker's name.
  const [namespace] = fs.globSync("{.,objects}/*-ConclaveShard", { cwd: state });
  const folder = path.join(state, namespace);
  return fs
    .readdirSync(folder)
    .filter((name) => name.endsWith(".sqlite") && name !== "metadata.sqlite")
    .map((name) => path.join(folder, name));
}

/**
 * How long to wait for a locked database. A runtime locks a database while creating or recovering it, and a killed
 * runtime keeps its locks until its process has exited.
 */
const BUSY_TIMEOUT_MS = 30_000;

/** @template T @param {string} file @param {boolean} readOnly @param {(database: DatabaseSync) => T} use */
function withDatabase(file, readOnly, use) {
  const database = new DatabaseSync(file, { readOnly, timeout: BUSY_TIMEOUT_MS });
  try {
    return use(database);
  } finally {
    database.close();
  }
}

/** SQLite's extended code for a read-only connection to a database that needs a rollback. */
const READONLY_ROLLBACK = 776;

/**
 * Runs `use` on the committed state of a database, after rolling back any transaction that was interrupted by a kill.
 * @template T @param {string} file @param {(database: DatabaseSync) => T} use
 */
function readDatabase(file, use) {
  try {
    return withDatabase(file, true, use);
  } catch (error) {
    if (/** @type {{ errcode?: number }} */ (error).errcode !== READONLY_ROLLBACK) throw error;
    return withDatabase(file, false, use);
  }
}

/**
 * Returns whether a shard's tables exist, since it may have been killed before creating them. Checking one table is
 * enough, because they are all created together.
 * @param {DatabaseSync} database
 */
function hasTables(database) {
  return database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'envelope'").get() !== undefined;
}

/**
 * Runs a query that yields a single number on every shard, and returns the sum.
 * @param {string} state @param {string} statement
 */
export function countOnDisk(state, statement) {
  /** @param {DatabaseSync} database */
  const count = (database) => Number(Object.values(database.prepare(statement).get() ?? {})[0]);
  const counts = shardFiles(state).map((file) =>
    readDatabase(file, (database) => (hasTables(database) ? count(database) : 0)),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

/**
 * Runs statements on every shard. The deployment must be stopped.
 * @param {string} state @param {string} statements
 */
export function changeOnDisk(state, statements) {
  for (const file of shardFiles(state)) withDatabase(file, false, (database) => database.exec(statements));
}
