// @ts-nocheck
// An `ObjectStorage` on Node's SQLite, in memory.

import { DatabaseSync } from "node:sqlite";

export class MemoryObjectStorage {
  /** How many commits it has had. */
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

  /** It undoes nothing, because no write fails in the year. */
  transactionSync(work) {
    this.#isInTransaction = true;
    work();
    this.#isInTransaction = false;
    this.#changed();
  }

  /** Yields everything that it stores, with the name of its table. */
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
