// @ts-nocheck
// What one receipt store must have, for the checkers. A lost object takes its model with it, and a backup has a copy. Start at `changes`.

import { ReceiptStore } from "../../../apps/approvals/src/receipt_store/receipt_store.ts";

const hasReceipt = (row) => row !== undefined && !["open", "lost"].includes(row.stage);

/** A receipt's text may change only by getting its date. */
const mayBecome = (text, later) =>
  later === text || (text.endsWith('"timestamp":null}') && later.startsWith(text.slice(0, -"null}".length)));

export class ReceiptModel {
  /** The keys of the requests and hand-overs that a former agent has left unfinished, and that `onError` has not got yet. */
  unreported = new Set();
  /** The reports that came a second time, and that no checker has seen yet. */
  repeatedReports = [];
  #storage;
  /** The text of each receipt, by its key. */
  #receipts = new Map();
  #erasedKeys = new Set();
  #reports = new Set();
  #read = { commits: -1 };

  constructor(storage) {
    this.#storage = storage;
  }

  /** What the store has now, by key. A receipt that is seen here once must stay. */
  get rows() {
    const { commits } = this.#storage;
    if (this.#read.commits === commits) return this.#read.rows;
    const rows = new Map(new ReceiptStore(this.#storage).scan({}).map((row) => [row.key, row]));
    for (const row of rows.values()) if (hasReceipt(row)) this.expect(row.key, row.text);
    this.#read = { commits, rows };
    return rows;
  }

  /** The store must have this receipt from now on, unless its key has another or is erased. */
  expect(key, text) {
    const known = this.#receipts.get(key);
    if (known === undefined ? !this.#erasedKeys.has(key) : mayBecome(known, text)) this.#receipts.set(key, text);
  }

  /** Yields a sentence for each receipt that is lost or has changed. */
  *changes() {
    const { rows } = this;
    for (const [key, text] of this.#receipts) {
      if (!hasReceipt(rows.get(key))) yield `${key} is lost`;
      else if (!mayBecome(text, rows.get(key).text)) yield `${key} has changed`;
    }
  }

  isUsed(key) {
    return hasReceipt(this.rows.get(key)) || this.#receipts.has(key) || this.#erasedKeys.has(key);
  }

  /** An erased key has one too if it was asked again before a restore brought back its hash. */
  outcomeOf(key) {
    const text = hasReceipt(this.rows.get(key)) ? this.rows.get(key).text : this.#receipts.get(key);
    return text && JSON.parse(text).outcome.payload.outcome;
  }

  /** The keys of the receipts that a user was asked for. */
  keysOf(user) {
    return [...this.rows.values()].filter((row) => hasReceipt(row) && row.to.includes(user)).map(({ key }) => key);
  }

  noteReport(key, message) {
    if (this.#reports.has(message)) this.repeatedReports.push(message);
    this.#reports.add(message);
    this.unreported.delete(key);
  }

  /** Call it before a user is erased with her receipts. */
  erase(user) {
    for (const { key, to } of this.rows.values()) {
      if (to.join() !== user) continue;
      this.#erasedKeys.add(key);
      this.#receipts.delete(key);
      this.unreported.delete(key);
    }
  }

  /** What a backup must have that is made now. */
  copy() {
    const unfinished = [...this.rows.values()].filter(({ stage }) => ["open", "lost", "ended"].includes(stage));
    return { receipts: new Map(this.#receipts), erasedKeys: new Set(this.#erasedKeys), unfinished };
  }

  /**
   * Call it before a backup is restored into the object of `agent`, which has used the keys in `taken`. Call the function that it
   * returns when the restore has finished.
   */
  restore({ receipts, erasedKeys, unfinished }, agent, taken) {
    const isFree = (key) => !this.isUsed(key) && !taken.has(key);
    const added = [...receipts].filter(([key]) => isFree(key));
    for (const [key] of added) this.unreported.delete(key);
    for (const { key, asker, stage } of unfinished)
      if (asker !== agent && isFree(key) && (stage === "ended" || !this.rows.has(key))) this.unreported.add(key);
    return () => {
      for (const [key, text] of added) this.#receipts.set(key, text);
      for (const key of erasedKeys) this.#erasedKeys.add(key);
    };
  }
}
