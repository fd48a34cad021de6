/**
 * Stores which conversations need a record, and what the app has received of each. This is separate from `Timers`,
 * which are limited in number and can be dropped, whereas any number of conversations can be waiting and none may be
 * lost. The table exists only in an object whose class has had an `onRecord`.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import type { Address } from "../rules/types.js";
import { hasTable } from "./has_table.js";
import { deleteHeldExports } from "./held_exports.js";
import { dueAfterPost, FAILING_ATTEMPTS, NOTHING_RECORDED, type RecordProgress } from "./rules/records.js";

const TABLE = "conclave.records";
const SCHEMA = [
  `TABLE IF NOT EXISTS "${TABLE}" (address TEXT PRIMARY KEY, dueAt REAL, notBefore REAL NOT NULL,
     attempts INTEGER NOT NULL, isBehind INTEGER NOT NULL, progress TEXT NOT NULL) WITHOUT ROWID`,
  `INDEX IF NOT EXISTS "${TABLE}.due" ON "${TABLE}" (dueAt) WHERE dueAt IS NOT NULL`,
];

export interface RecordRow {
  readonly address: Address;
  /** When the next attempt is due, or `Infinity` if the app has received everything. */
  readonly dueAt: number;
  /** The earliest time to which a post can bring `dueAt` forward. */
  readonly notBefore: number;
  /** The number of attempts started since the last one that succeeded. */
  readonly attempts: number;
  /** Whether the conversation has a post that the app has not received. */
  readonly isBehind: boolean;
  readonly progress: RecordProgress;
}

type StoredRow = Omit<RecordRow, "dueAt" | "progress"> & { readonly dueAt: number | null; readonly progress: string };

export class RecordQueue {
  readonly #sql: ObjectStorage["sql"];

  constructor({ sql }: ObjectStorage) {
    this.#sql = sql;
  }

  /** When the earliest record is due, in milliseconds since the epoch, or `Infinity` if there is none. */
  get dueAt(): number {
    const statement = `SELECT dueAt FROM "${TABLE}" WHERE dueAt IS NOT NULL ORDER BY dueAt LIMIT 1`;
    return this.#query<{ dueAt: number }>(statement)[0]?.dueAt ?? Infinity;
  }

  /** Whether any conversation has a post that the app has not received. */
  get isBehind(): boolean {
    return this.#addresses("dueAt IS NOT NULL AND isBehind LIMIT 1").length > 0;
  }

  /** The number of conversations whose record keeps failing. */
  get failingCount(): number {
    return this.#addresses("dueAt IS NOT NULL AND attempts >= ?", FAILING_ATTEMPTS).length;
  }

  /** Returns the conversation to serve next, if any is due. Those that have failed least often come first. */
  nextDue(now: number): Address | undefined {
    return this.#addresses("dueAt <= ? ORDER BY attempts, dueAt LIMIT 1", now)[0];
  }

  /** Returns the conversations that have a record pending, whenever it is due. */
  pending(): Address[] {
    return this.#addresses("dueAt IS NOT NULL");
  }

  /** Returns the number of posts that the app has received of each conversation. */
  recordedCounts(): Map<Address, number> {
    const statement = `SELECT address, json_extract(progress, '$.posts') AS posts FROM "${TABLE}"`;
    return new Map(this.#query<{ address: Address; posts: number }>(statement).map((row) => [row.address, row.posts]));
  }

  read(address: Address): RecordRow | undefined {
    const [row] = this.#query<StoredRow>(`SELECT * FROM "${TABLE}" WHERE address = ?`, address);
    if (row === undefined) return undefined;
    const progress = JSON.parse(row.progress) as RecordProgress;
    return { ...row, dueAt: row.dueAt ?? Infinity, isBehind: Boolean(row.isBehind), progress };
  }

  /** Schedules a record for a conversation that has a new post. */
  onPost(address: Address, now: number): void {
    const stored = this.read(address);
    const row = stored ?? { address, dueAt: Infinity, notBefore: 0, attempts: 0, progress: NOTHING_RECORDED };
    const dueAt = dueAfterPost(row, now);
    if (stored === undefined) for (const definition of SCHEMA) this.#sql.exec(`CREATE ${definition}`);
    if (dueAt !== row.dueAt || !stored?.isBehind) this.#write({ ...row, dueAt, isBehind: true });
  }

  /** Changes a conversation's row, unless it has been deleted in the meantime. */
  update(address: Address, change: Partial<RecordRow>): void {
    const row = this.read(address);
    if (row !== undefined) this.#write({ ...row, ...change });
  }

  delete(address: Address): void {
    deleteHeldExports(this.#sql, address);
    this.#query(`DELETE FROM "${TABLE}" WHERE address = ?`, address);
  }

  /** Deletes every row. A successor agent has other conversations under the same addresses. */
  clear(): void {
    deleteHeldExports(this.#sql);
    this.#query(`DELETE FROM "${TABLE}"`);
  }

  #addresses(condition: string, ...values: unknown[]): Address[] {
    const rows = this.#query<{ address: Address }>(`SELECT address FROM "${TABLE}" WHERE ${condition}`, ...values);
    return rows.map(({ address }) => address);
  }

  #write({ address, dueAt, notBefore, attempts, isBehind, progress }: RecordRow): void {
    const values = [address, dueAt < Infinity ? dueAt : null, notBefore, attempts, Number(isBehind)];
    this.#sql.exec(`INSERT OR REPLACE INTO "${TABLE}" VALUES (?, ?, ?, ?, ?, ?)`, ...values, JSON.stringify(progress));
  }

  /** Runs a statement if the table exists. */
  #query<Row>(statement: string, ...values: unknown[]): Row[] {
    return hasTable(this.#sql, TABLE) ? (this.#sql.exec(statement, ...values).toArray() as Row[]) : [];
  }
}
