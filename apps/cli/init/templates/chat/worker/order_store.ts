// Stores the orders and their receipts in the Durable Object's SQLite database.

import type { Address, UserAddress } from "@conclave/client";
import type { OrderPage, OrderSummary, OrderStatus } from "./order_posts.ts";

const PAGE_SIZE = 10;

/** A proposal that a user has approved. */
export type Order = OrderSummary & {
  user: UserAddress;
  conversation: Address;
  /** The proposal's data part, as JSON. */
  proposal: string;
  proposalPosition: number;
  yesPosition: number;
};

const SUMMARY_FIELDS = ["id", "description", "approvedAt", "status", "reason"] as const;
const FIELDS = [...SUMMARY_FIELDS, "user", "conversation", "proposal", "proposalPosition", "yesPosition"] as const;
const COLUMNS = FIELDS.join(", ");

export class OrderStore {
  readonly #sql: SqlStorage;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
    sql.exec(`CREATE TABLE IF NOT EXISTS orders (${COLUMNS}, receipt, UNIQUE (id))`);
    sql.exec("CREATE INDEX IF NOT EXISTS orders_by_user ON orders (user)");
  }

  add(order: Order): void {
    const values = FIELDS.map((field) => order[field]);
    this.#sql.exec(`INSERT INTO orders (${COLUMNS}) VALUES (${values.map(() => "?").join(", ")})`, ...values);
  }

  get(id: string): Order | undefined {
    return this.#sql.exec<Order>(`SELECT ${COLUMNS} FROM orders WHERE id = ?`, id).toArray()[0];
  }

  /** Stores an order's receipt and marks it as running. Like `finish`, it does nothing if the order has been erased. */
  start(id: string, receipt: ArrayBuffer): void {
    this.#sql.exec("UPDATE orders SET status = 'running', receipt = ? WHERE id = ?", receipt, id);
  }

  finish(id: string, status: OrderStatus, reason = ""): void {
    this.#sql.exec("UPDATE orders SET status = ?, reason = ? WHERE id = ?", status, reason, id);
  }

  countPending(user: UserAddress): number {
    const query = "SELECT count(*) AS count FROM orders WHERE user = ? AND status IN ('approved', 'running')";
    return this.#sql.exec<{ count: number }>(query, user).one().count;
  }

  /** Returns `user`'s newest orders, or the ones that are older than the order with the id `before`. */
  list(user: UserAddress, before: string | null): OrderPage {
    const query = `
      SELECT ${SUMMARY_FIELDS.join(", ")} FROM orders
      WHERE user = ?1 AND rowid < coalesce((SELECT rowid FROM orders WHERE user = ?1 AND id = ?2), 9e18)
      ORDER BY rowid DESC LIMIT ?3`;
    const rows = this.#sql.exec<OrderSummary>(query, user, before, PAGE_SIZE + 1).toArray();
    return { orders: rows.slice(0, PAGE_SIZE), hasMore: rows.length > PAGE_SIZE };
  }

  /** Returns the receipt of the order `id`, or `null` if it has none or is not `user`'s. */
  receipt(user: UserAddress, id: string): ArrayBuffer | null {
    const query = "SELECT receipt FROM orders WHERE user = ? AND id = ?";
    return this.#sql.exec<{ receipt: ArrayBuffer | null }>(query, user, id).toArray()[0]?.receipt ?? null;
  }

  delete(id: string): void {
    this.#sql.exec("DELETE FROM orders WHERE id = ?", id);
  }

  erase(user: UserAddress): void {
    this.#sql.exec("DELETE FROM orders WHERE user = ?", user);
  }
}
