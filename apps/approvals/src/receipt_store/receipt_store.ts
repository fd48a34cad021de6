/**
 * An agent's own store must never be copied back, or the agent could sign twice. But its receipts need a backup, and must pass to the new
 * agent that replaces it if its key is lost. So they are in the *receipt store*: plain SQL tables beside the agent's store, with one row
 * for each approval.
 *
 * Reading it opens no endpoint.
 */
import { type AgentAddress, ConclaveError, type FilePart } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import type { ObjectStorage } from "@conclave/client/extension";
import type { AddresseeState } from "../asking/rules/addressee.js";
import type { Owner } from "../statements/rules/status.js";
import type { Stage } from "./rules/stage.js";

/** Set once the tables exist. A plain `AgentObject` refuses to open if it finds this key. */
const VERSION_KEY = "conclave.receipts";
const VERSION = 1;

const RESTORING_KEY = "conclave.receipts-restoring";
const REGISTRY_KEY = "conclave.receipts-registry";

/** An index entry with this addressee stands for all approvals. */
const EVERYBODY = "";

/**
 * The receipts' table has row ids, because SQLite packs large rows better there. `facts` has the other fields of a `Row`, as JSON. A query
 * repeats `stage <> 'done'` so that SQLite uses the partial index.
 */
const SCHEMA = `
  CREATE TABLE conclave_receipts (
    number INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE, position TEXT NOT NULL, stage TEXT NOT NULL, asker TEXT NOT NULL,
    facts TEXT NOT NULL, text TEXT NOT NULL
  );
  CREATE INDEX conclave_receipts_unfinished ON conclave_receipts (stage, asker, position) WHERE stage <> 'done';
  CREATE TABLE conclave_receipts_by_addressee (
    addressee TEXT, position TEXT, number INTEGER NOT NULL, PRIMARY KEY (addressee, position)
  ) WITHOUT ROWID;
  CREATE TABLE conclave_erased_keys (hash TEXT PRIMARY KEY) WITHOUT ROWID`;

/** One approval. */
export interface Row {
  readonly key: string;
  /** The time of the request, and then its hash. Rows are sorted by it, so it is also a cursor. */
  readonly position: string;
  readonly stage: Stage;
  readonly asker: AgentAddress;
  readonly to: readonly Party[];
  /** Who made the request: the agent's own code, or a caller over HTTP. `undefined` if an earlier release has stored it. */
  readonly owner: Owner | undefined;
  readonly files: readonly FilePart[];
  /** How far the request had come when its owner got the result. A backup does not have it. */
  readonly addressees?: readonly AddresseeState[] | undefined;
  /** The receipt, or the signed request as JSON if the stage has no receipt. */
  readonly text: string;
}

/** Which rows to read. */
export interface Range {
  /** Only those of this addressee, or those that this agent has open. */
  readonly of?: { readonly to: Party } | { readonly openBy: AgentAddress } | undefined;
  /** The first row is the next one beyond this position. */
  readonly after?: string | undefined;
  readonly newestFirst?: boolean;
}

/** A receipt can have 76 KB, so few are in memory at once. */
const READ_AT_ONCE = 16;

type Columns = Pick<Row, "key" | "position" | "stage" | "asker" | "text"> & { number: number; facts: string };

const rowOf = ({ key, position, stage, asker, text, facts }: Columns): Row =>
  ({ key, position, stage, asker, text, ...JSON.parse(facts) }) as Row;

export class ReceiptStore {
  readonly #storage: ObjectStorage;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
  }

  /** `false` until the first row is written. */
  get exists(): boolean {
    return this.#storage.kv.get(VERSION_KEY) !== undefined;
  }

  /** Whether a restore still has entries to add. Until then, a key without a row may have been used. */
  get isRestoring(): boolean {
    return this.#storage.kv.get(RESTORING_KEY) === true;
  }

  set isRestoring(value: boolean) {
    if (value !== this.isRestoring) this.#storage.kv.put(RESTORING_KEY, value);
  }

  /** The first key of the present agent's Registry. Only a successor sets it, because only a predecessor can have had another. */
  get registryKey(): string | undefined {
    return this.#storage.kv.get<string>(REGISTRY_KEY);
  }

  set registryKey(value: string) {
    if (value !== this.registryKey) this.#storage.kv.put(REGISTRY_KEY, value);
  }

  find(key: string): Row | undefined {
    return this.#query<Columns>("SELECT * FROM conclave_receipts WHERE key = ?", key).map(rowOf)[0];
  }

  /** Yields rows by their position. The store may change meanwhile. */
  *scan({ of, after, newestFirst = false }: Range): Generator<Row, undefined> {
    const [source, value] =
      of !== undefined && "openBy" in of
        ? ["conclave_receipts AS i WHERE stage <> 'done' AND stage = 'open' AND asker = ?", of.openBy]
        : ["conclave_receipts_by_addressee AS i JOIN conclave_receipts USING (number) WHERE addressee = ?", of?.to];
    const order = newestFirst ? "< ? ORDER BY i.position DESC" : "> ? ORDER BY i.position";
    const statement = `SELECT * FROM ${source} AND i.position ${order} LIMIT ${READ_AT_ONCE}`;
    for (let position = after ?? (newestFirst ? "~" : ""); ; ) {
      const page = this.#query<Columns>(statement, value ?? EVERYBODY, position);
      for (const columns of page) {
        ({ position } = columns);
        yield rowOf(columns);
      }
      if (page.length < READ_AT_ONCE) return;
    }
  }

  inStage(stage: Exclude<Stage, "done">, limit: number): Row[] {
    const statement = "SELECT * FROM conclave_receipts WHERE stage <> 'done' AND stage = ? LIMIT ?";
    return this.#query<Columns>(statement, stage, limit).map(rowOf);
  }

  /** The rows that another agent than `agent` has left open, or whose results it has not given to their owners. */
  abandoned(agent: AgentAddress, limit: number): Row[] {
    const others = "SELECT * FROM conclave_receipts WHERE stage <> 'done' AND stage IN ('open', 'ended') AND asker";
    // Two ranges of the index, so that the agent's own open requests are not read.
    return this.#query<Columns>(`${others} < ?1 UNION ALL ${others} > ?1 LIMIT ?2`, agent, limit).map(rowOf);
  }

  /** Stores a row in place of any other with its key. */
  put(row: Row): void {
    const { key, position, stage, asker, text, ...rest } = row;
    const facts = JSON.stringify(rest);
    this.#write(() => {
      const [stored] = this.#query<Columns>("SELECT position, stage FROM conclave_receipts WHERE key = ?", key);
      if (stored?.position === position) {
        // Setting the stage rewrites its index, which is a billed row.
        const changed = Object.entries({ facts, text, ...(stored.stage !== stage && { stage }) });
        const update = `UPDATE conclave_receipts SET ${changed.map(([column]) => `${column} = ?`).join()} WHERE key = ?`;
        return void this.#query(update, ...changed.map(([, value]) => value), key);
      }
      this.#delete(key);
      const insert = "INSERT INTO conclave_receipts VALUES (NULL, ?, ?, ?, ?, ?, ?) RETURNING number";
      const [inserted] = this.#query<Columns>(insert, key, position, stage, asker, facts, text);
      for (const addressee of [EVERYBODY, ...row.to])
        this.#query(
          "INSERT INTO conclave_receipts_by_addressee VALUES (?, ?, ?)",
          addressee,
          position,
          inserted?.number,
        );
    });
  }

  /** Deletes a row, and leaves its key free. */
  remove(key: string): void {
    this.#write(() => this.#delete(key));
  }

  /** Marks the key with this hash as used for ever. With `key`, the same commit deletes its row. */
  erase(hash: string, key?: string): void {
    this.#write(() => {
      if (key !== undefined) this.#delete(key);
      this.#query("INSERT OR IGNORE INTO conclave_erased_keys VALUES (?)", hash);
    });
  }

  isErased(hash: string): boolean {
    return this.#query("SELECT 1 FROM conclave_erased_keys WHERE hash = ?", hash).length > 0;
  }

  /** The hashes of erased keys that follow `after`, in their order. */
  erasedKeys(after: string, limit: number): string[] {
    const statement = "SELECT hash FROM conclave_erased_keys WHERE hash > ? ORDER BY hash LIMIT ?";
    return this.#query<{ hash: string }>(statement, after, limit).map(({ hash }) => hash);
  }

  #delete(key: string): void {
    const statement = "DELETE FROM conclave_receipts_by_addressee WHERE addressee = ? AND position = ?";
    for (const { to, position } of this.#query<Columns>(
      "DELETE FROM conclave_receipts WHERE key = ? RETURNING *",
      key,
    ).map(rowOf))
      for (const addressee of [EVERYBODY, ...to]) this.#query(statement, addressee, position);
  }

  #write(work: () => void): void {
    const { kv, sql } = this.#storage;
    this.#storage.transactionSync(() => {
      if (kv.get(VERSION_KEY) === undefined) {
        sql.exec(SCHEMA);
        kv.put(VERSION_KEY, VERSION);
      }
      work();
    });
  }

  #query<T>(statement: string, ...values: unknown[]): T[] {
    const version = this.#storage.kv.get<number>(VERSION_KEY);
    if (version === undefined) return [];
    if (version > VERSION)
      throw new ConclaveError(
        "newer-schema",
        "a later release has written the receipt store: deploy that release again",
      );
    return this.#storage.sql.exec(statement, ...values).toArray() as T[];
  }
}
