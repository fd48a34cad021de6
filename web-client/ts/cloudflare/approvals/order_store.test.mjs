// Tests the stored orders: their migration, their listing, and their pages in a backup. tests/release/upgrade.test.mjs
// and drill.test.mjs run the store in workerd.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { objectStorage } from "../../../../tests/support/job_harness.mjs";
import { OrderStore } from "./order_store.ts";
import { encodePage, endIfUnfinished, parseRestoreRequest } from "./rules/order_backup.ts";

const ANN = "user:ann";
const BEN = "user:ben";

const bytes = (count) => new Uint8Array(randomBytes(count)).buffer;

const order = (id, fields) => ({
  id,
  description: `Order ${id}`,
  approvedAt: 1_000,
  status: "done",
  reason: "",
  user: ANN,
  conversation: "agent:u-ann",
  proposal: "{}",
  proposalPosition: 1,
  yesPosition: 2,
  ...fields,
});

function storeWith(...orders) {
  const store = new OrderStore(objectStorage());
  store.addMissingRows(orders.map((row) => ({ receipt: null, ...row })));
  return store;
}

/** Returns the ids of all of `user`'s orders, by following the pages. */
function listAll(store, user, before = null) {
  const { orders, hasMore } = store.list(user, before);
  const ids = orders.map(({ id }) => id);
  return hasMore ? [...ids, ...listAll(store, user, ids.at(-1))] : ids;
}

function backUp(store, after = "") {
  const page = encodePage(store.readRows(after));
  return page.orders.length === 0 ? [] : [page, ...backUp(store, page.orders.at(-1).id)];
}

const parse = (page) => parseRestoreRequest(new TextEncoder().encode(JSON.stringify(page)).buffer);
const restore = (store, pages) =>
  pages.map((page) => store.addMissingRows(parse(page).map((row) => endIfUnfinished(row, "From a backup"))));

/** Stores an order as the starter did in 0.8.0. */
function addStarterRow({ sql }, row) {
  const columns =
    "id, description, approvedAt, status, reason, user, conversation, proposal, proposalPosition, yesPosition";
  sql.exec(`CREATE TABLE IF NOT EXISTS orders (${columns}, receipt, UNIQUE (id))`);
  sql.exec("CREATE INDEX IF NOT EXISTS orders_by_user ON orders (user)");
  sql.exec("INSERT INTO orders VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", ...Object.values(row));
}

test("the starter's table from 0.8.0 opens whole, and a running order stays running", () => {
  const storage = objectStorage();
  const rows = [order("a", { receipt: bytes(9) }), order("b", { status: "running", user: BEN, receipt: bytes(9) })];
  for (const row of rows) addStarterRow(storage, row);
  assert.deepEqual(new OrderStore(storage).readRows(""), rows);
});

test("the starter's table, which 0.9.0 kept using, is renamed with its orders", () => {
  const storage = objectStorage();
  addStarterRow(storage, order("a", { receipt: bytes(9) }));
  storage.sql.exec('CREATE INDEX "conclave.orders.user" ON orders (user, approvedAt)');
  storage.kv.put("conclave.orders-version", 1);
  const store = new OrderStore(storage);
  assert.throws(() => storage.transactionSync(() => (store.get("a"), assert.fail("rolled back"))), /rolled back/);
  store.add(order("b"));
  assert.deepEqual(listAll(store, ANN), ["b", "a"]);
  assert.deepEqual(Object.keys(storage.dump().tables), ["conclave.orders"]);
});

test("if the starter's own code first runs after `Approvals`, its orders are added to the others", () => {
  const storage = objectStorage();
  new OrderStore(storage).add(order("a"));
  addStarterRow(storage, order("b", { receipt: bytes(9) }));
  assert.deepEqual(listAll(new OrderStore(storage), ANN), ["b", "a"]);
  assert.deepEqual(Object.keys(storage.dump().tables), ["conclave.orders"]);
});

test("the starter's orders from 0.7.0 are listed last, backed up with their proofs, and erased", () => {
  const storage = objectStorage();
  storage.kv.put("order:user%3Aann:old", { user: ANN, item: "a pizza", proofs: ["proposal", "yes"] });
  storage.kv.put("order:user%3Aben:his", { user: BEN, item: "a salad", proofs: [undefined, undefined] });
  const store = new OrderStore(storage);
  store.add(order("new"));
  const old = { id: "old", description: "Order a pizza", approvedAt: 0, status: "done", reason: "", hasReceipt: false };
  assert.deepEqual(store.list(ANN, null).orders.slice(1), [old]);
  assert.deepEqual(JSON.parse(store.readRows("new")[0].proposal).proofs, ["proposal", "yes"]);
  store.erase(ANN);
  assert.doesNotMatch(JSON.stringify(storage.dump()), /ann|pizza/);
  assert.deepEqual(listAll(store, BEN), ["his"]);
});

test("an app's own table and keys with the same names are left alone", () => {
  const storage = objectStorage();
  storage.sql.exec("CREATE TABLE orders (id, user)");
  storage.sql.exec("CREATE INDEX orders_by_user ON orders (user)");
  storage.sql.exec("INSERT INTO orders VALUES (1, ?)", ANN);
  storage.kv.put("order:user%3Aann:1", { user: ANN, item: "a chair" });
  storage.kv.put("order:7", { user: ANN, item: "a chair", proofs: [] });
  storage.kv.put("order:count", null);
  const before = storage.dump();
  const store = new OrderStore(storage);
  store.add(order("a"));
  assert.deepEqual(listAll(store, ANN), ["a"]);
  store.erase(ANN);
  assert.partialDeepStrictEqual(storage.dump(), before);
});

test("a table of a later version is rejected and left unchanged", () => {
  const storage = objectStorage();
  new OrderStore(storage).add(order("a"));
  storage.kv.put("conclave.orders-version", 2);
  addStarterRow(storage, order("b", { receipt: null }));
  const before = storage.dump();
  const store = new OrderStore(storage);
  for (const use of [() => store.list(ANN, null), () => store.add(order("c")), () => store.erase(ANN)])
    assert.throws(use, { code: "newer-schema", message: /version 2/ });
  assert.deepEqual(storage.dump(), before);
});

test("erasing a user returns their running orders, and a late outcome stores nothing", () => {
  const statuses = ["approved", "running", "done", "unknown"];
  const store = storeWith(...statuses.map((status) => order(status, { status })));
  store.add(order("his", { user: BEN, status: "running" }));
  assert.deepEqual(store.erase(ANN), ["running"]);
  store.finish("running", "done");
  assert.deepEqual([listAll(store, ANN), listAll(store, BEN)], [[], ["his"]]);
});

test("a restore brings back every order and receipt, in pages of bounded count and size", () => {
  const small = Array.from({ length: 101 }, (_, index) => order(`a${1_000 + index}`, { receipt: bytes(index + 1) }));
  const large = [300_000, 300_000, 1_900_000].map((size, index) => order(`b${index}`, { receipt: bytes(size) }));
  const rows = [...small, ...large, order("c", { status: "cancelled", description: "سفارش\n\u0001", receipt: null })];
  const store = storeWith();
  assert.deepEqual(restore(store, backUp(storeWith(...rows))), [100, 2, 1, 1, 1]);
  for (const { receipt, ...row } of rows)
    assert.deepEqual([store.get(row.id), store.receipt(ANN, row.id)], [row, receipt]);
});

test("a restore changes no order that the agent has, and ends an unfinished one as unknown", () => {
  const receipt = bytes(9);
  const running = { status: "running", receipt };
  const pages = backUp(
    storeWith(order("a", { status: "approved" }), order("b", running), order("c", running), order("d", running)),
  );
  const store = storeWith(order("c", { status: "failed" }), order("d", running));
  const kept = store.readRows("");
  assert.deepEqual([restore(store, pages), restore(store, pages)], [[2], [0]]);
  assert.deepEqual(store.readRows("b"), kept);
  for (const id of ["a", "b"]) assert.match(`${store.get(id).status}: ${store.get(id).reason}`, /^unknown: .*backup/);
  assert.deepEqual([store.receipt(ANN, "b"), store.countPending(ANN)], [receipt, 1]);
});

test("restored orders are listed by date among the others, across pages and equal dates", () => {
  const orders = Array.from({ length: 25 }, (_, index) => order(`${100 + index}`, { approvedAt: index >> 2 }));
  const store = storeWith(...orders.slice(20), ...orders.slice(0, 8));
  restore(store, backUp(storeWith(...orders)));
  assert.deepEqual(listAll(store, ANN), orders.map(({ id }) => id).toReversed());
});

test("a page is rejected if it is malformed or comes from a later release", () => {
  const valid = order("a", { receipt: "AAAA" });
  assert.equal(parse({ version: 1, orders: [valid] }).length, 1);
  assert.throws(() => parse({ version: 2, orders: [] }), { code: "newer-schema" });
  const changes = [
    { id: 1 },
    { approvedAt: "1" },
    { user: undefined },
    { receipt: "A" },
    { receipt: "AA A" },
    { receipt: 1 },
  ];
  const lists = [{}, [null], Array(101).fill(valid), ...changes.map((change) => [{ ...valid, ...change }])];
  for (const page of [{ orders: [] }, ...lists.map((orders) => ({ version: 1, orders }))])
    assert.throws(() => parse(page), { code: "invalid-options" });
});
