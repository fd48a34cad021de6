// @ts-nocheck
// An in-memory `ObjectStorage` backed by Node's SQLite.

import { DatabaseSync } from "node:sqlite";

export class MemoryObjectStorage {
  commits = 0;
  /** Called after each commit. */
  onCommit = () => {};
  #sqlite = new DatabaseSync(":memory:");
  #statements = new Map();
  #values = new Map();
  #isInTransaction = false;

  kv = {
    get: (key) => this.#values.get(key),
    put: (key, value) => this.#changed(this.#values.set(key, structuredClone(value))),
    delete: (key) => this.#changed(this.#values.delete(key)),
  };

  sql = {
    databaseSize: 0,
    exec: (statement, ...values) => {
      const rows = this.#run(statement, values);
      return { toArray: () => rows };
    },
  };

  /** Runs `work` as a single commit. Rollback is not implemented, because no write fails in the simulation. */
  transactionSync(work) {
    this.#isInTransaction = true;
    work();
    this.#isInTransaction = false;
    this.#changed();
  }

  /** Yields every stored row and key-value entry, together with the name of its table. */
  *dump() {
    for (const [key, value] of this.#values) yield ["kv", { key, value }];
    for (const { name } of this.#run("SELECT name FROM sqlite_schema WHERE type = 'table'"))
      for (const row of this.#run(`SELECT * FROM "${name}"`)) yield [name, row];
  }

  #run(text, values = []) {
    if (!this.#statements.has(text)) this.#statements.set(text, this.#sqlite.prepare(text));
    return this.#statements.get(text).all(...values);
  }

  #changed() {
    if (this.#isInTransaction) return;
    this.commits += 1;
    this.onCommit();
  }
}
