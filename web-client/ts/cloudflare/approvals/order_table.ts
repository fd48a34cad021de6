/**
 * Creates the table of orders, or takes over what earlier versions of the starter stored. The starter's 0.8.0 code kept
 * a table called `orders`, and its 0.7.0 code kept one key per order. Both names belong to the app, so each is
 * recognised by its exact shape, and anything else under those names is left alone.
 *
 * The starter's table keeps its name. Otherwise, after a rollback, the app's own code could neither finish the pending
 * orders nor erase a user's.
 */
import { hasTable } from "../has_table.js";
import type { ObjectStorage } from "../../hosts/durable_object/storage.js";
import { ConclaveError } from "../../rules/errors.js";
import type { UserAddress } from "../../rules/types.js";

const OWN_TABLE = "conclave.orders";
const STARTER_TABLE = "orders";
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

/** The `kv` key of the table's version. A Durable Object cannot set SQLite's `user_version`. */
const VERSION_KEY = "conclave.orders-version";
const VERSION = 1;

/** The statement that created the starter's table in 0.8.0, as SQLite records it. */
const STARTER_TABLE_SQL = `CREATE TABLE ${STARTER_TABLE} (${COLUMNS}, receipt, UNIQUE (id))`;

/** An order as the starter stored it in 0.7.0. `proofs` has an excerpt of the proposal and one of the "Yes". */
interface KeyedOrder {
  readonly user: string;
  readonly item: string;
  readonly proofs: readonly unknown[];
}

/**
 * Brings the table to the current version, and returns its name for use in SQL. Call it before every access, because
 * the app may have called `deleteAll`.
 *
 * @throws `newer-schema`, without changing anything, if a later release has written the table.
 */
export function openOrderTable(storage: ObjectStorage): string {
  const version = storage.kv.get<unknown>(VERSION_KEY);
  if (version === undefined) storage.transactionSync(() => setUpTable(storage));
  else if (version !== VERSION) {
    const found = `the orders are stored in version ${JSON.stringify(version)}, but this release reads ${VERSION}`;
    throw new ConclaveError("newer-schema", `${found}: deploy the release that wrote them`);
  }
  return tableName(storage);
}

function setUpTable(storage: ObjectStorage): void {
  const { sql, kv } = storage;
  if (!hasStarterTable(storage)) sql.exec(`CREATE TABLE "${OWN_TABLE}" (${COLUMNS}, receipt, UNIQUE (id))`);
  const table = tableName(storage);
  sql.exec(`CREATE INDEX "conclave.orders.user" ON ${table} (user, approvedAt)`);
  copyKeyedOrders(storage, table);
  kv.put(VERSION_KEY, VERSION);
}

/** Moves in the starter's orders, if its 0.8.0 code first ran in this object after `Approvals` had created a table. */
export function mergeStarterTable(storage: ObjectStorage): void {
  if (!hasOwnTable(storage) || !hasStarterTable(storage)) return;
  storage.transactionSync(() => {
    storage.sql.exec(`INSERT OR IGNORE INTO "${OWN_TABLE}" (${COLUMNS}, receipt) SELECT * FROM ${STARTER_TABLE}`);
    storage.sql.exec(`DROP TABLE ${STARTER_TABLE}`);
  });
}

const tableName = (storage: ObjectStorage): string => (hasOwnTable(storage) ? `"${OWN_TABLE}"` : STARTER_TABLE);

function hasOwnTable({ sql }: ObjectStorage): boolean {
  return hasTable(sql, OWN_TABLE);
}

/** Returns whether the object has the table that the starter's own code created in 0.8.0. */
function hasStarterTable({ sql }: ObjectStorage): boolean {
  return sql.exec("SELECT 1 FROM sqlite_master WHERE sql = ?", STARTER_TABLE_SQL).toArray().length > 0;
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
function copyKeyedOrders(storage: ObjectStorage, table: string): void {
  const statement = `INSERT OR IGNORE INTO ${table} (${COLUMNS}) VALUES (?, ?, 0, 'done', '', ?, '', ?, 0, 0)`;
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
