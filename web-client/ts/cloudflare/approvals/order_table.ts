/**
 * Creates the table of orders, or takes over what earlier versions of the starter stored. The starter's 0.8.0 code kept
 * a table called `orders`, and its 0.7.0 code kept one key per order. Both names belong to the app, so each is
 * recognised by its exact shape, and anything else under those names is left alone.
 */
import type { ObjectStorage } from "../../hosts/durable_object/storage.js";
import type { UserAddress } from "../../rules/types.js";
import { hasTable, markSetUp } from "../tables.js";

const NAME = "conclave.orders";
export const TABLE = `"${NAME}"`;
/** The columns of an `Order`. The table has one more, `receipt`. */
export const FIELDS = [
  "id",
  "description",
  "approvedAt",
  "status",
  "reason",
  "user",
  "conversation",
  "proposal",
  "proposalPosition",
  "yesPosition",
] as const;
export const COLUMNS = FIELDS.join(", ");

/** The statement that created the starter's table in 0.8.0, as SQLite records it. */
const STARTER_TABLE_SQL = `CREATE TABLE orders (${COLUMNS}, receipt, UNIQUE (id))`;

/** An order as the starter stored it in 0.7.0. `proofs` has an excerpt of the proposal and one of the "Yes". */
interface KeyedOrder {
  readonly user: string;
  readonly item: string;
  readonly proofs: readonly unknown[];
}

/** Creates the table, with any orders that the starter stored. */
export function setUpOrderTable(storage: ObjectStorage): void {
  storage.transactionSync(() => {
    takeOverStarterTable(storage);
    storage.sql.exec(`CREATE TABLE IF NOT EXISTS ${TABLE} (${COLUMNS}, receipt, UNIQUE (id))`);
    storage.sql.exec(`CREATE INDEX "${NAME}.user" ON ${TABLE} (user, approvedAt)`);
    copyKeyedOrders(storage);
    markSetUp(storage, "orders");
  });
}

/** Takes over the starter's table, and returns whether there was one. Renaming it avoids copying the receipts. */
export function takeOverStarterTable({ sql }: ObjectStorage): boolean {
  if (sql.exec("SELECT 1 FROM sqlite_master WHERE sql = ?", STARTER_TABLE_SQL).toArray().length === 0) return false;
  if (hasTable(sql, NAME)) {
    sql.exec(`INSERT OR IGNORE INTO ${TABLE} (${COLUMNS}, receipt) SELECT * FROM orders`);
    sql.exec("DROP TABLE orders");
  } else sql.exec(`ALTER TABLE orders RENAME TO ${TABLE}`);
  return true;
}

/** Deletes the keys under which the starter stored `user`'s orders in 0.7.0. */
export function eraseKeyedOrders(storage: ObjectStorage, user: UserAddress): void {
  // Keep only the keys, because the proofs of all orders may not fit into memory.
  const keys = Array.from(keyedOrders(storage, keyPrefix(user)), ({ key }) => key);
  for (const key of keys) storage.kv.delete(key);
}

/**
 * Adds a row for each order from 0.7.0. Its two proofs do not make a receipt, so they go into the `proposal` column,
 * which puts them into backups. The keys are kept, because the app's own code may still read them.
 */
function copyKeyedOrders(storage: ObjectStorage): void {
  const statement = `INSERT OR IGNORE INTO ${TABLE} (${COLUMNS}) VALUES (?, ?, 0, 'done', '', ?, '', ?, 0, 0)`;
  for (const { id, user, item, proofs } of keyedOrders(storage, "order:"))
    storage.sql.exec(statement, id, `Order ${item}`, user, JSON.stringify({ order: item, proofs }));
}

const keyPrefix = (user: string): string => `order:${encodeURIComponent(user)}:`;

function* keyedOrders({ kv }: ObjectStorage, prefix: string): Generator<KeyedOrder & { key: string; id: string }> {
  for (const [key, value] of kv.list<Partial<KeyedOrder> | null>({ prefix })) {
    const { user, item, proofs } = value ?? {};
    if (typeof user !== "string" || typeof item !== "string" || !Array.isArray(proofs)) continue;
    if (key.startsWith(keyPrefix(user))) yield { key, id: key.slice(keyPrefix(user).length), user, item, proofs };
  }
}
