/** Stores the orders and their receipts in the Durable Object's SQLite database. */
import type { Order, OrderPage, OrderStatus, OrderSummary } from "../../agents/rules/order.js";
import type { ObjectStorage } from "../../hosts/durable_object/storage.js";
import type { UserAddress } from "../../rules/types.js";
import { isSetUp } from "../tables.js";
import { COLUMNS, eraseKeyedOrders, FIELDS, setUpOrderTable, TABLE, takeOverStarterTable } from "./order_table.js";
import { countPageRows, type OrderRow, PAGE_ORDERS_MAX } from "./rules/order_backup.js";

const PAGE_SIZE = 10;
const PLACEHOLDERS = FIELDS.map(() => "?").join(", ");

/** Every method throws `newer-schema` if a later release has written the table. The constructor accesses nothing. */
export class OrderStore {
  readonly #storage: ObjectStorage;
  /** Whether this instance has found no starter's table. Only other code creates it, so once is enough. */
  #hasMerged = false;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
  }

  add(order: Order): void {
    const statement = `INSERT INTO ${TABLE} (${COLUMNS}) VALUES (${PLACEHOLDERS})`;
    this.#query(statement, ...FIELDS.map((field) => order[field]));
  }

  get(id: string): Order | undefined {
    return this.#query<Order>(`SELECT ${COLUMNS} FROM ${TABLE} WHERE id = ?`, id)[0];
  }

  /** Stores an order's receipt and marks it as running. Like `finish`, it does nothing if the order has been erased. */
  start(id: string, receipt: ArrayBuffer): void {
    this.#query(`UPDATE ${TABLE} SET status = 'running', receipt = ? WHERE id = ?`, receipt, id);
  }

  finish(id: string, status: OrderStatus, reason = ""): void {
    this.#query(`UPDATE ${TABLE} SET status = ?, reason = ? WHERE id = ?`, status, reason, id);
  }

  countPending(user: UserAddress): number {
    const statement = `SELECT 1 FROM ${TABLE} WHERE user = ? AND status IN ('approved', 'running')`;
    return this.#query(statement, user).length;
  }

  /**
   * Returns `user`'s newest orders, or the ones that are older than the order with the id `before`. They are sorted by
   * date rather than by row, because a restore adds old orders after new ones.
   */
  list(user: UserAddress, before: string | null): OrderPage {
    const [cursor] = this.#query<{ approvedAt: number; row: number }>(
      `SELECT approvedAt, rowid AS row FROM ${TABLE} WHERE user = ? AND id = ?`,
      user,
      before,
    );
    const rows = this.#query<OrderSummary>(
      `SELECT id, description, approvedAt, status, reason, typeof(receipt) = 'blob' AS hasReceipt FROM ${TABLE}
       WHERE user = ? AND (approvedAt, rowid) < (?, ?) ORDER BY approvedAt DESC, rowid DESC LIMIT ?`,
      user,
      cursor?.approvedAt ?? Number.MAX_SAFE_INTEGER,
      cursor?.row ?? 0,
      PAGE_SIZE + 1,
    );
    const orders = rows.slice(0, PAGE_SIZE).map((row) => ({ ...row, hasReceipt: Boolean(row.hasReceipt) }));
    return { orders, hasMore: rows.length > PAGE_SIZE };
  }

  /** Returns the receipt of the order `id`, or `null` if it has none or is not `user`'s. */
  receipt(user: UserAddress, id: string): ArrayBuffer | null {
    const statement = `SELECT receipt FROM ${TABLE} WHERE user = ? AND id = ?`;
    return this.#query<{ receipt: ArrayBuffer | null }>(statement, user, id)[0]?.receipt ?? null;
  }

  delete(id: string): void {
    this.#query(`DELETE FROM ${TABLE} WHERE id = ?`, id);
  }

  /** Deletes `user`'s orders and receipts. Returns the ids of those that were running, whose outcome is now unknown. */
  erase(user: UserAddress): string[] {
    const statement = `DELETE FROM ${TABLE} WHERE user = ? RETURNING id, status`;
    const erased = this.#query<Pick<Order, "id" | "status">>(statement, user);
    eraseKeyedOrders(this.#storage, user);
    return erased.filter(({ status }) => status === "running").map(({ id }) => id);
  }

  /** Returns the next page of a backup: the rows that follow the id `after`. */
  readRows(after: string): OrderRow[] {
    // Measure the rows first, because a hundred of the largest receipts would not fit into memory.
    const sizes = this.#query<{ bytes: number }>(
      `SELECT ifnull(length(receipt), 0) + length(CAST(description || reason || proposal AS BLOB)) AS bytes
       FROM ${TABLE} WHERE id > ? ORDER BY id LIMIT ?`,
      after,
      PAGE_ORDERS_MAX,
    );
    const count = countPageRows(sizes.map(({ bytes }) => bytes));
    const statement = `SELECT ${COLUMNS}, receipt FROM ${TABLE} WHERE id > ? ORDER BY id LIMIT ?`;
    return this.#query(statement, after, count);
  }

  /** Adds the rows whose ids the table does not have yet, and returns their number. */
  addMissingRows(rows: readonly OrderRow[]): number {
    const statement = `INSERT OR IGNORE INTO ${TABLE} (${COLUMNS}, receipt)
       VALUES (${PLACEHOLDERS}, ?) RETURNING 1`;
    let added = 0;
    for (const row of rows) added += this.#query(statement, ...FIELDS.map((field) => row[field]), row.receipt).length;
    return added;
  }

  #query<Row>(statement: string, ...values: unknown[]): Row[] {
    if (!isSetUp(this.#storage, "orders")) setUpOrderTable(this.#storage);
    else if (!this.#hasMerged) this.#hasMerged = !takeOverStarterTable(this.#storage);
    return this.#storage.sql.exec(statement, ...values).toArray() as Row[];
  }
}
