// @ts-nocheck
// Runs a Durable Object's tables and job queues from source, on Node's SQLite and the test's mocked clock.

import { DatabaseSync } from "node:sqlite";
import { setImmediate as settle } from "node:timers/promises";
import { HandlerSlots } from "../../web-client/ts/cloudflare/handler_concurrency_slots.ts";

const toSql = (value) => (value instanceof ArrayBuffer ? new Uint8Array(value) : value);
const fromSql = ([name, value]) => [name, value instanceof Uint8Array ? value.slice().buffer : value];

/**
 * Returns the storage of a new Durable Object. `restart` returns a new instance's view of the same data, whose process
 * is killed just before its `steps + 1`th write or call of `step`. From then on, every access throws.
 */
export function objectStorage(database = new DatabaseSync(":memory:"), steps = Infinity) {
  database.exec("CREATE TABLE IF NOT EXISTS _kv (key TEXT PRIMARY KEY, value TEXT)");
  const step = (cost = 1) => {
    if ((steps -= cost) < 0) throw new Error("killed");
  };
  const run = (statement, ...bound) => {
    step(statement.startsWith("SELECT") ? 0 : 1);
    const rows = database.prepare(statement).all(...bound.map(toSql));
    return rows.map((row) => Object.fromEntries(Object.entries(row).map(fromSql)));
  };
  const entries = () => run("SELECT * FROM _kv").map(({ key, value }) => [key, JSON.parse(value)]);
  const tables = () => run("SELECT name FROM sqlite_master WHERE type = 'table' AND name <> '_kv'");
  return {
    sql: { exec: (...args) => Iterator.from(run(...args)) },
    kv: {
      get: (key) => new Map(entries()).get(key),
      put: (key, value) => run("INSERT OR REPLACE INTO _kv VALUES (?, ?)", key, JSON.stringify(value)),
      delete: (key) => run("DELETE FROM _kv WHERE key = ?", key),
      list: ({ prefix }) => entries().filter(([key]) => key.startsWith(prefix)),
    },
    transactionSync(work) {
      database.exec("SAVEPOINT work");
      try {
        work();
      } catch (error) {
        database.exec("ROLLBACK TO work");
        throw error;
      } finally {
        database.exec("RELEASE work");
      }
    },
    dump: () => ({
      values: Object.fromEntries(entries()),
      tables: Object.fromEntries(tables().map(({ name }) => [name, run(`SELECT * FROM "${name}"`)])),
    }),
    step,
    kill: () => void (steps = -1),
    isKilled: () => steps < 0,
    restart: (limit) => objectStorage(database, limit),
  };
}

/** Creates the tables in which 0.9.0 kept timers and records. */
export function createFormerTables({ sql }) {
  sql.exec(`CREATE TABLE "conclave.timers" (name TEXT PRIMARY KEY, dueAt REAL NOT NULL, attempts INTEGER NOT NULL)
    WITHOUT ROWID`);
  sql.exec(`CREATE TABLE "conclave.records" (address TEXT PRIMARY KEY, dueAt REAL, notBefore REAL NOT NULL,
    attempts INTEGER NOT NULL, isBehind INTEGER NOT NULL, progress TEXT NOT NULL) WITHOUT ROWID`);
  sql.exec('CREATE INDEX "conclave.records.due" ON "conclave.records" (dueAt) WHERE dueAt IS NOT NULL');
}

/** Runs `queues` as an open agent does. `errors` collects what they report, and the reason why any of them stops. */
export function openAgent(queues, endpoint) {
  const closing = new AbortController();
  const errors = [];
  const context = {
    endpoint,
    closing: closing.signal,
    slots: { handlers: new HandlerSlots(1), background: new HandlerSlots(Infinity) },
    keepOpenDuring: (work) => work(),
    fail: (error) => stop(error),
    onSuccess() {},
    onError: ({ message }, { timer, order }) => errors.push(`${timer ?? order}: ${message}`),
  };
  const stop = (error) => closing.signal.aborted || (errors.push(error.message), closing.abort(error));
  const running = Promise.all(queues.map((queue) => queue.run(context).catch(stop)));
  return { context, errors, close: () => (closing.abort(), running) };
}

/** Lets the queues work, moves the mocked clock by `ms`, and lets them work again. */
export async function advance(t, ms) {
  await settle();
  t.mock.timers.tick(ms);
  await settle();
}
