// Tests `Endpoint.values` and their events, with two endpoints that share one store.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { Endpoint, readContent } from "../../target/client-package/dist/node.js";
import { SqliteDatabase } from "../../target/client-package/dist/endpoint/node/database.js";
import { inFile } from "../../target/client-package/dist/endpoint/node/medium.js";
import { memory } from "../../target/client-package/dist/endpoint/node/memory_host.js";
import { ANY, listValues, readValue, writeValue } from "../../target/client-package/dist/endpoint/owner/value_rows.js";
import { migrateValues, readValuesVersion } from "../../target/client-package/dist/endpoint/owner/values_version.js";
import { INDEX, indexesOfAsked } from "../../target/approvals-package/dist/asking/rules/asked.js";
import { contentFor, indexesOfEntry, newEntry } from "../../target/approvals-package/dist/delivery/rules/entry.js";
import { indexesOfMailbox } from "../../target/approvals-package/dist/delivery/rules/mailbox.js";
import { sortable } from "../../target/client-package/dist/rules/util/time.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { until } from "../support/until.mjs";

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

test("two tabs agree on a value, hear of each other's writes, and keep them when the owner leaves", async () => {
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

test("a list has exactly the keys with its prefix, over several pages", async () => {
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

test("values move with their agent, and a reset deletes them", async () => {
  const store = path.join(folder.path, "agent.db");
  const passphrase = "a passphrase that is long enough";
  const carol = await open("carol", store);
  await carol.values.put("secret", { n: 1 });
  const arrived = await Endpoint.arrive(await carol.move(passphrase), passphrase, { store: ":memory:" });
  opened.push(arrived);
  assert.deepEqual(await arrived.values.list(""), [["secret", { n: 1 }]]);
  await assert.rejects(carol.values.put("late", 1));

  await Endpoint.reset({ store });
  assert.deepEqual(await (await open("dave", store)).values.list(""), []);
});

test("full values refuse only a write that needs more room", async () => {
  const database = await memory.upgrade("memory:values", 1, ["local"], () => []);
  const write = (key, json) => writeValue(database, [key, json], ANY, [], 10);
  await write("a", "123456789");
  await assert.rejects(write("b", "1"), { name: "ConclaveError", code: "quota-exceeded" });
  await write("a", "");
  assert.deepEqual(await write("b", "123456789"), ["", "123456789"]);
});

test("a store that knows its size is limited by it, and a write changes only its own row", async () => {
  const changed = [];
  const database = {
    transact: async (_isWrite, _tables, lookups, decide) => changed.push(...decide(lookups.map(() => []))),
  };
  const write = (storeBytes) => writeValue(database, ["a", "1"], ANY, [], 10, () => storeBytes);
  await assert.rejects(write(9), { code: "quota-exceeded" });
  await write(8);
  assert.equal(changed.length, 1);
});

test("a list reads no row that lacks its prefix", async () => {
  const database = await memory.upgrade("memory:ranges", 1, ["local"], () => []);
  for (const key of ["a/1", "a/2", "a0", "b"]) await writeValue(database, [key, "1"], ANY);
  let read;
  const transact = (...[isWrite, tables, lookups, decide]) =>
    database.transact(isWrite, tables, lookups, (rows) => ((read = rows.flat().length), decide(rows)));
  assert.deepEqual([(await listValues({ transact }, "a/", "", 64)).length, read], [2, 2]);
});

/** Migrates a database's values as an opening does, with a crash before the commit of that number. */
async function migrate(name, database, fatalCommit) {
  let commits = 0;
  const transact = async (isWrite, ...rest) => {
    if (isWrite && ++commits === fatalCommit) throw new Error("planted");
    return database.transact(isWrite, ...rest);
  };
  await migrateValues({ transact }, await readValuesVersion(memory, name), true, new AbortController().signal);
  return commits;
}

test("values without a version get the index by addressee, in pages that survive a crash, and their bytes are counted", async () => {
  const name = "memory:older";
  const database = await memory.upgrade(name, 1, ["local"], () => []);
  const all = Array.from({ length: 100 }, (_, number) => {
    const payload = { key: `order/${number}`, to: ["user:a@b"], at: "2026-01-01T00:00:00.000Z" };
    return { request: { hash: `hash-${number}`, statement: { payload } } };
  });
  let bytes = 0;
  for (const asked of all) {
    const value = [`approvals/asked/${asked.request.statement.payload.key}`, JSON.stringify(asked)];
    await writeValue(database, value, ANY);
    bytes += value.join("").length;
  }
  await assert.rejects(migrate(name, database, 2), /planted/);
  assert.equal((await readValuesVersion(memory, name)).version, 1, "an older release must refuse it already");
  assert.equal(await migrate(name, database), 2, "only the last page and the last version are left");
  assert.equal(await migrate(name, database), 0);

  for (const asked of all) {
    const entry = indexesOfAsked(asked).find((key) => key.startsWith(INDEX.to("user:a@b")));
    const target = await readValue(database, entry);
    assert.equal(target, JSON.stringify(asked.request.statement.payload.key));
    bytes += (entry + target).length;
  }
  await assert.rejects(writeValue(database, ["a", "1"], ANY, [], bytes + 1), { code: "quota-exceeded" });
  await writeValue(database, ["a", "1"], ANY, [], bytes + 2);
});

test("a reply in the outbox of version 1 is rewritten once, in pages that survive a crash", async () => {
  const name = "memory:outbox";
  const database = await memory.upgrade(name, 1, ["local"], () => []);
  const request = { payload: { kind: "request", approval: "order" }, until: 9 };
  const after = { "agent:shop": `pit_${"A".repeat(43)}` };
  const replies = Array.from({ length: 100 }, (_, at) => {
    const message = { id: "a", body: [{ type: "text", text: `${at}` }], at: Date.UTC(2026, 0), after };
    return { key: `reply-${at}`, payload: { kind: "message", message }, until: 9 };
  });
  const all = [request, ...replies];
  const keyAt = (at) => `delivery/entries/${1000 + at}`;
  for (const [at, entry] of all.entries()) await writeValue(database, [keyAt(at), JSON.stringify(entry)], ANY);
  await assert.rejects(migrate(name, database, 2), /planted/);
  assert.deepEqual(await readValuesVersion(memory, name), { version: 2, after: keyAt(63) });
  await migrate(name, database);

  const texts = await Promise.all(all.map((_, at) => readValue(database, keyAt(at))));
  const [kept, ...rewritten] = texts.map((text) => JSON.parse(text));
  assert.deepEqual(kept, request);
  for (const [at, { payload, until }] of rewritten.entries()) {
    const { text, context } = readContent(contentFor(payload, "agent:shop", Date.UTC(2026, 0)));
    assert.deepEqual([text, context, until], [`${at}`, { at: Date.UTC(2026, 0), after: after["agent:shop"] }, 9]);
  }
  const bytes = texts.reduce((sum, text, at) => sum + keyAt(at).length + text.length, 0);
  await assert.rejects(writeValue(database, ["a", "1"], ANY, [], bytes + 1), { code: "quota-exceeded" });
  await writeValue(database, ["a", "1"], ANY, [], bytes + 2);
});

/** The values of an entry that waits for one device in the outbox of version 2. */
function entryValues(box, kind, key, device) {
  const given = { to: `user:${box}`, key, payload: { kind }, waiting: { [device]: "agent:shop" } };
  const entry = newEntry(given, box, 7);
  const name = `${box}/${kind}/${key}`;
  // A group had the empty name in its queue.
  const indexes = indexesOfEntry(entry).map((index) => index.replace(/group:[^/]*/, ""));
  return [[`delivery/entries/${name}`, entry], ...indexes.map((index) => [index, name])];
}

function mailboxValues(box) {
  const mailbox = {
    to: `user:${box}`,
    box,
    lookup: "network",
    waits: { "agent:a": "away" },
    retry: { at: 8 },
    reviewAt: 9,
  };
  return [[`delivery/mailboxes/${box}`, mailbox], ...indexesOfMailbox(mailbox).map((index) => [index, box])];
}

test("what the threads of 0.4.0 have stored is deleted and what approvals need stays, whichever commit fails", async () => {
  const kept = [
    ["threads", "an app's own key"],
    ...entryValues("ann", "request", "request-a", "agent:a"),
    ...entryValues("ann", "outcome", "outcome-b", "agent:a"),
    ...entryValues("ben", "message", "reply-c", "agent:b"),
    [`${INDEX.to("user:cem")}1`, "order"],
    ...["ann", "ben", "cem"].flatMap(mailboxValues),
  ];
  const deleted = [
    ...Array.from({ length: 200 }, (_, at) => [`threads/of/a/messages/${at}`, { content: [] }]),
    ...entryValues("ann", "message", "threads/d", "agent:a"),
    ...entryValues("dan", "message", "threads/e", "group:a,b"),
    [`delivery/sorted/unsent/${sortable(7)}/threads/e`, "dan/message/threads/e"],
    ...mailboxValues("dan"),
  ];
  const expected = new Map(kept.map(([key, value]) => [key, JSON.stringify(value)]));
  const bytes = [...expected].flat().join("").length;
  for (const fatalCommit of [1, 2, 3, 4, 5, 6, 7]) {
    const name = `memory:threads-${fatalCommit}`;
    const database = await memory.upgrade(name, 1, ["local"], () => []);
    for (const [key, value] of [...kept, ...deleted]) await writeValue(database, [key, JSON.stringify(value)], ANY);
    await assert.rejects(migrate(name, database, fatalCommit), /planted/);
    await migrate(name, database);
    assert.deepEqual(new Map(await listValues(database, "", "", 64)), expected);
    await writeValue(database, ["a", "1"], ANY, [], bytes + 2);
  }
});

test("a value that cannot be migrated is named, and the opening frees the store", async () => {
  const store = path.join(folder.path, "unreadable");
  const first = await open("erin", store);
  await first.values.put("approvals/asked/odd", 7);
  await first.close();
  const database = SqliteDatabase.existing(inFile(store));
  await database.transact(true, ["local"], [], () => [["local", ["note-version"]]]).finally(() => database.close());
  for (const _ of ["first", "again"])
    await assert.rejects(open("erin", store), { code: "migration-failed", message: /approvals\/asked\/odd/ });
});
