// Tests `Endpoint.values` and their events, with two endpoints that share one store.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { memory } from "../../target/client-package/dist/hosts/node/memory_host.js";
import { ValueRowStore } from "../../target/client-package/dist/owner/key_value_row_store.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { until } from "../support/until.mjs";

const ALWAYS = { condition: { kind: "always" } };

let deployment;
const folder = temporaryFolder();
const opened = [];
before(async () => (deployment = await Deployment.start({ shards: 1 })));
after(async () => {
  for (const endpoint of opened) await endpoint.close();
  await deployment?.stop();
  folder.remove();
});

async function open(name, store = ":memory:") {
  opened.push(await Endpoint.open({ url: deployment.url, name, store }));
  return opened.at(-1);
}

test("two tabs share values and change events, and the values survive when the owning tab closes", async () => {
  const owner = await open("alice");
  const attached = await open("alice");
  const changes = [];
  void (async () => {
    for await (const event of attached.events()) if (["value", "missed"].includes(event.kind)) changes.push(event);
  })();
  const firsts = await Promise.all([owner.values.putIfAbsent("first", 1), attached.values.putIfAbsent("first", 2)]);
  assert.equal(firsts[0], firsts[1]);
  const count = ({ values }) => values.update("count", (sum = 0) => sum + 1);
  await Promise.all([owner, attached, owner, attached, owner].map(count));
  await owner.values.put("last", null);
  await until("the last change", () => changes.some(({ key }) => key === "last"));
  assert.deepEqual(
    changes.map(({ key }) => key),
    ["first", ...Array(5).fill("count"), "last"],
  );

  await owner.close();
  assert.deepEqual(await attached.values.list(""), [
    ["count", 5],
    ["first", firsts[0]],
    ["last", null],
  ]);
  await until("the change of owner", () => changes.at(-1).kind === "missed");
});

test("values.list() returns exactly the keys with the given prefix, across several pages", async () => {
  const { values } = await open("bob");
  const keys = ["b/", ...Array.from({ length: 130 }, (_, index) => `b/${1000 + index}`)];
  await Promise.all(["a", "b", ...keys, "b0", "c"].map((key) => values.put(key, { key })));
  await values.delete(keys.pop());
  assert.deepEqual(
    await values.list("b/"),
    keys.map((key) => [key, { key }]),
  );
  assert.equal(await values.get("missing"), undefined);
  for (const [key, value] of [
    ["", 1],
    ["\0", 1],
    ["\ud800", 1],
    ["x".repeat(1025), 1],
    ["a", undefined],
    ["a", "x".repeat(131_072)],
  ])
    await assert.rejects(values.put(key, value), { name: "ConclaveError", code: "invalid-options" });
});

test("values are transferred with their agent, and deleteStore() deletes them", async () => {
  const store = path.join(folder.path, "agent.db");
  const passphrase = "a passphrase that is long enough";
  const carol = await open("carol", store);
  await carol.values.put("secret", { n: 1 });
  const arrived = await Endpoint.transferIn(await carol.transferOut(passphrase), passphrase, { store: ":memory:" });
  opened.push(arrived);
  assert.deepEqual(await arrived.values.list(""), [["secret", { n: 1 }]]);
  await assert.rejects(carol.values.put("late", 1));

  await Endpoint.deleteStore({ store });
  assert.deepEqual(await (await open("dave", store)).values.list(""), []);
});

test("a full value store rejects a write that needs more space, but allows a deletion", async () => {
  const database = await memory.upgrade("memory:values", 1, ["local"], () => []);
  const write = (key, json) => new ValueRowStore(database, { bytesMax: 10 }).write({ key, json }, ALWAYS);
  await write("a", "123456789");
  await assert.rejects(write("b", "1"), { name: "ConclaveError", code: "quota-exceeded" });
  await write("a", null);
  assert.deepEqual(await write("b", "123456789"), { before: null, after: "123456789" });
});

test("ValueRowStore checks the quota against the store's reported size and writes a single row", async () => {
  const changed = [];
  const database = {
    transact: async (_isWrite, _tables, lookups, decide) => changed.push(...decide(lookups.map(() => []))),
  };
  const write = (storeBytes) =>
    new ValueRowStore(database, { bytesMax: 10, storeBytes: () => storeBytes }).write({ key: "a", json: "1" }, ALWAYS);
  await assert.rejects(write(9), { code: "quota-exceeded" });
  await write(8);
  assert.equal(changed.length, 1);
});

test("ValueRowStore.list() reads only the rows that match the prefix", async () => {
  const database = await memory.upgrade("memory:ranges", 1, ["local"], () => []);
  for (const key of ["a/1", "a/2", "a0", "b"]) await new ValueRowStore(database).write({ key, json: "1" }, ALWAYS);
  let read;
  const transact = (...[isWrite, tables, lookups, decide]) =>
    database.transact(isWrite, tables, lookups, (rows) => ((read = rows.flat().length), decide(rows)));
  assert.deepEqual([(await new ValueRowStore({ transact }).list("a/")).length, read], [2, 2]);
});
