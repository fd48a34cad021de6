/**
 * Stores the jobs of every kind in one SQL table. They are not kept in `kv`, because an object can have only one
 * `kv.list` iterator at a time: ours would invalidate the app's if it set a timer for each of its keys.
 */
import type { ObjectStorage } from "../../hosts/durable_object/storage.js";
import { hasTable, isSetUp, markSetUp } from "../tables.js";

/** The SQL condition for a job that has work to do. SQLite reads this number as infinity. */
export const IS_PENDING = "dueAt < 9e999";

const TABLE = '"conclave.jobs"';
/** Only pending records are indexed, because the other kinds are few and an index adds a billed row to every write. */
const SCHEMA = [
  `TABLE IF NOT EXISTS ${TABLE} (kind TEXT, name TEXT, dueAt REAL NOT NULL, attempts INTEGER NOT NULL,
     state TEXT NOT NULL, PRIMARY KEY (kind, name)) WITHOUT ROWID`,
  `INDEX IF NOT EXISTS "conclave.jobs.due" ON ${TABLE} (kind, dueAt) WHERE kind = 'record' AND ${IS_PENDING}`,
];

/** The tables of 0.9.0 and earlier, each with the columns that convert its rows to jobs. */
const FORMER_TABLES = Object.entries({
  "conclave.timers": "'timer', name, dueAt, attempts, 'null'",
  "conclave.records": `'record', address, ifnull(dueAt, 9e999), attempts, json_object('notBefore', notBefore,
     'isBehind', json(iif(isBehind, 'true', 'false')), 'progress', json(progress))`,
});

export type JobKind = "timer" | "order" | "record";

export interface Job<State = null> {
  /** Identifies the job among those of its kind. */
  readonly name: string;
  /** When the next attempt is due, in milliseconds since the epoch, or `Infinity` if the job only keeps its state. */
  readonly dueAt: number;
  /** The number of attempts started since the job was scheduled or last succeeded. */
  readonly attempts: number;
  readonly state: State;
}

/** The jobs of one kind. Every method throws `newer-schema` if a later release has written the table. */
export class JobTable<State = null> {
  readonly #storage: ObjectStorage;
  readonly #kind: JobKind;
  /** Whether this instance has found no former table. Only an earlier release creates one, so once is enough. */
  #hasMigrated = false;

  constructor(storage: ObjectStorage, kind: JobKind) {
    this.#storage = storage;
    this.#kind = kind;
  }

  get(name: string): Job<State> | undefined {
    const [row] = this.select<Job<string>>("name, dueAt, attempts, state", "name = ?", name);
    return row && { ...row, state: JSON.parse(row.state) as State };
  }

  put({ name, dueAt, attempts, state }: Job<State>): void {
    if (!this.#open()) this.#setUp();
    const values = [this.#kind, name, dueAt, attempts, JSON.stringify(state)];
    this.#storage.sql.exec(`INSERT OR REPLACE INTO ${TABLE} VALUES (?, ?, ?, ?, ?)`, ...values);
  }

  delete(name: string): void {
    this.#query("DELETE", "name = ?", name);
  }

  clear(): void {
    this.#query("DELETE", "TRUE");
  }

  /** Returns `columns` of the jobs that meet an SQL condition, which may end with an order and a limit. */
  select<Row>(columns: string, condition: string, ...values: unknown[]): Row[] {
    return this.#query(`SELECT ${columns}`, condition, ...values) as Row[];
  }

  names(condition: string, ...values: unknown[]): string[] {
    return this.select<Job>("name", condition, ...values).map(({ name }) => name);
  }

  #query(verb: string, condition: string, ...values: unknown[]): unknown[] {
    // The kind is a literal, so that SQLite can use the partial index.
    const statement = `${verb} FROM ${TABLE} WHERE kind = '${this.#kind}' AND ${condition}`;
    return this.#open() ? this.#storage.sql.exec(statement, ...values).toArray() : [];
  }

  /** Migrates any former tables, and returns whether the table exists. It is created only for the first job. */
  #open(): boolean {
    const exists = isSetUp(this.#storage, "jobs");
    const former = this.#hasMigrated ? [] : FORMER_TABLES.filter(([name]) => hasTable(this.#storage.sql, name));
    if (former.length > 0) this.#setUp(former);
    // Look again after migrating, because the app may roll back a transaction around this call.
    this.#hasMigrated = former.length === 0;
    return exists || former.length > 0;
  }

  /** Runs in one transaction, so that each job is in exactly one table after a reset. */
  #setUp(former: typeof FORMER_TABLES = []): void {
    const { sql } = this.#storage;
    this.#storage.transactionSync(() => {
      for (const definition of SCHEMA) sql.exec(`CREATE ${definition}`);
      for (const [name, columns] of former) {
        sql.exec(`INSERT OR REPLACE INTO ${TABLE} SELECT ${columns} FROM "${name}"`);
        sql.exec(`DROP TABLE "${name}"`);
      }
      markSetUp(this.#storage, "jobs");
    });
  }
}
