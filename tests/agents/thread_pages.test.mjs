// Tests long threads, long lists of threads, and two tabs that write to one thread. There is no delayed link, because the store does the work.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { thread, threads } from "../../target/client-package/dist/app.js";
import { ThreadStore } from "../../target/client-package/dist/app/messages/thread_store.js";
import { SqliteDatabase } from "../../target/client-package/dist/endpoint/node/database.js";
import { Endpoint, readContent } from "../../target/client-package/dist/node.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { hashFor, unsignedMessage } from "../support/unsigned_messages.mjs";
import { until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

let deployment;
const folder = temporaryFolder();
before(async () => (deployment = await Deployment.start({ shards: 1, variables: WITH_USERS })));
after(async () => {
  await deployment?.stop();
  folder.remove();
});

/** Opens a tab of a user's only device, or of a program. */
async function open(t, party) {
  const [kind, name] = party.split(":");
  const login = kind === "user" ? { credential: await loginOf(name) } : { name, credential: PROGRAM_KEY };
  const endpoint = await Endpoint.open({ url: deployment.url, store: path.join(folder.path, `${name}.db`), ...login });
  t.after(endpoint.close);
  return endpoint;
}

/**
 * Stores messages with the texts "0", "1" and so on, which the members write in turns. Sending 2,000 would take minutes.
 * `arrivals` has their numbers in the order of their arrival.
 */
async function fill(endpoint, name, count, start = Date.now() - count, arrivals = numbers(0, count - 1)) {
  await endpoint.part(ThreadStore).change(name, async (commit) => {
    for (const had of arrivals.map(Number)) {
      const [by, hash] = [name.members[had % name.members.length], hashFor(had)];
      const fields = { thread: name, by, had, parents: had ? [hashFor(had - 1)] : [] };
      const content = unsignedMessage(String(had), { ...fields, at: new Date(start + had).toISOString() });
      const [agent, origin] =
        by === endpoint.user
          ? [endpoint.address, { kind: "own" }]
          : ["agent:other", { kind: "post", hash, postId: hash, isCertified: true }];
      await commit.add({ hash, content, agent, origin, isRetired: false }, false);
    }
  });
  return { with: name.members, subject: name.subject };
}

/** Returns how many values `work` makes any store read. An absent value counts too. */
async function valuesReadBy(t, work) {
  let count = 0;
  const { transact } = SqliteDatabase.prototype;
  const spy = t.mock.method(SqliteDatabase.prototype, "transact", function (isWrite, tables, lookups, decide) {
    return transact.call(this, isWrite, tables, lookups, (found) => {
      for (const [at, [table, , key]] of lookups.entries())
        if (table === "local" && key?.[0] === "note") count += found[at].length || 1;
      return decide(found);
    });
  });
  await work();
  spy.mock.restore();
  return count;
}

const numbers = (first, last) => Array.from({ length: last - first + 1 }, (_, at) => String(first + at));
const textsIn = ({ rows }) => rows.map(({ text }) => text);
const payloadOf = ({ content }) => readContent(content).message.payload;

test("opening a thread of 2,000 messages reads at most 200 values, and so does opening it at its tenth", async (t) => {
  const first = await open(t, "user:ann");
  const target = await fill(first, { members: ["user:ann", "user:ben", "user:cem"], subject: "long" }, 2_000);
  await first.close();
  const ann = await open(t, "user:ann");
  for (const [work, texts] of [
    [() => thread(ann, target).load(), numbers(1_950, 1_999)],
    [() => thread(ann, target).openAt(hashFor(9)), numbers(0, 33)],
  ]) {
    const count = await valuesReadBy(t, work);
    t.diagnostic(`${count} values`);
    assert.deepEqual(textsIn(thread(ann, target).get()), texts);
    assert.ok(count >= texts.length && count <= 200, `${count} values`);
  }
  assert.equal(thread(ann, target).get().unread, 1_333);
});

test("a thread opens at a message, loads in both directions, and returns to its end with a send", async (t) => {
  const dana = await open(t, "user:dana");
  const deal = thread(dana, await fill(dana, { members: ["user:dana", "user:eli"], subject: null }, 200));
  const shows = (first, last, hasOlder, hasNewer) => {
    assert.deepEqual(textsIn(deal.get()), numbers(first, last));
    assert.partialDeepStrictEqual(deal.get(), { hasOlder, hasNewer });
  };
  await deal.openAt(hashFor(100));
  shows(75, 124, true, true);
  await deal.loadNewer();
  await deal.loadOlder();
  shows(25, 174, true, true);
  await deal.loadNewer();
  shows(25, 199, true, false);
  await assert.rejects(deal.openAt(hashFor("unknown")), { code: "not-found" });
  shows(25, 199, true, false);
  await assert.rejects(deal.openAt("unknown"), { code: "not-found" });
  await deal.openAt();
  shows(150, 199, true, false);

  await deal.openAt(hashFor(0));
  shows(0, 24, false, true);
  await deal.markRead();
  assert.equal((await deal.load()).unread, 88, "the newer ones stay unread");
  await deal.send("200");
  shows(151, 200, true, false);
});

test("late messages push no newer one off a page, or out of the list", async (t) => {
  const [max, name] = [await open(t, "user:max"), { members: ["user:max", "user:nia"], subject: "late" }];
  // A repair fills a gap from its end. Two conversations can also overtake each other.
  const repaired = ["229", ...numbers(200, 228), ...numbers(170, 199), ...numbers(140, 169)];
  const arrivals = [...numbers(0, 88), "90", "89", ...numbers(91, 139), ...repaired];
  const deal = thread(max, await fill(max, name, 230, Date.now() - 60_000, arrivals));
  assert.deepEqual(textsIn(await deal.load()), numbers(140, 229));
  await deal.loadOlder();
  assert.deepEqual(textsIn(deal.get()), numbers(89, 229));
  assert.equal((await threads(max).load())[0].last.text, "229");

  for (const text of numbers(230, 233)) await deal.send(text);
  for (const row of (await deal.load()).rows.slice(-4).reverse()) await deal.discard(row);
  assert.equal((await threads(max).load())[0].last?.text, "229", "nor do discarded ones");
});

test("a scan has every message once, the newest first, and leaves the rows as they are", async (t) => {
  const fay = await open(t, "user:fay");
  const deal = thread(fay, await fill(fay, { members: ["user:fay", "user:gus"], subject: "scan" }, 1_100));
  const { rows } = await deal.load();
  assert.deepEqual(textsIn({ rows: await Array.fromAsync(deal.scan()) }), numbers(0, 1_099).reverse());
  assert.deepEqual((await deal.load()).rows, rows);
});

test("a list with a limit has the newest threads, and a longer one begins with them", async (t) => {
  const [hana, members, start] = [await open(t, "user:hana"), ["user:hana", "user:ivo"], Date.now() - 60_000];
  for (const subject of numbers(0, 39)) await fill(hana, { members, subject }, 2, start + 2 * subject);
  const subjects = (list) => list.map(({ subject }) => subject);
  const short = threads(hana, { limit: 3 });
  assert.deepEqual(subjects(await short.load()), ["39", "38", "37"]);
  assert.partialDeepStrictEqual(short.get()[0], { members: ["user:ivo"], last: { text: "1" }, unread: 1 });
  assert.equal(threads(hana, { limit: 3 }), short);
  assert.deepEqual(threads(hana, { limit: 30 }).get(), short.get());
  assert.deepEqual(subjects(await threads(hana, { limit: 30 }).load()), numbers(10, 39).reverse());
  assert.equal((await threads(hana).load()).length, 40);

  t.after(short.subscribe(() => {}));
  await thread(hana, { with: members, subject: "0" }).send("back on top");
  await until("the new order", () => subjects(short.get()).join() === "0,39,38");
  for (const options of [{ limit: 0 }, { limit: "3" }, { limit: NaN }, { limits: 3 }])
    assert.throws(() => threads(hana, options), { code: "invalid-options" });
});

test("a discarded message is gone in every tab, and no later one names it; one that has left stays", async (t) => {
  const [talk, otherTab] = [thread(await open(t, "user:jo"), "user:kai"), thread(await open(t, "user:jo"), "user:kai")];
  t.after(otherTab.subscribe(() => {}));
  for (const text of ["kept", "a typo"]) await talk.send(text);
  const [kept, typo] = await until("both rows", () => otherTab.get().rows.length === 2 && otherTab.get().rows);
  await assert.rejects(talk.discard(kept), { code: "not-found" });
  await talk.discard(typo);
  await talk.send("mended");
  await until("the other tab", () => textsIn(otherTab.get()).join() === "kept,mended");

  const kai = await open(t, "user:kai");
  const reader = thread(kai, "user:jo");
  await reader.send("hello");
  await until("both messages", async () => (await reader.load()).rows.length >= 3);
  const received = reader.get().rows.filter(({ mine }) => !mine);
  assert.deepEqual(textsIn({ rows: received }), ["kept", "mended"]);
  assert.deepEqual([payloadOf(received[1]).parents, payloadOf(received[1]).had], [[kept.hash], 1]);
  await assert.rejects(talk.discard(received[1]), { code: "not-found" });
  assert.ok(textsIn(await talk.load()).includes("mended"));
});

test("two tabs store each message once, write one chain, and share what is read", async (t) => {
  const [shop, owner, attached] = [await open(t, "agent:shop"), await open(t, "user:lea"), await open(t, "user:lea")];
  const [tabs, other] = [[owner, attached].map((tab) => thread(tab, shop.address)), thread(shop, "user:lea")];
  for (const one of [...tabs, other]) t.after(one.subscribe(() => {}));
  const untilAll = (what, holds) => until(what, () => [...tabs, other].every((one) => holds(one.get())));
  const certified =
    (count) =>
    ({ rows }) =>
      rows.length === count && rows.every(({ status }) => status === "certified");
  await Promise.all(numbers(0, 5).map((text) => tabs[text % 2].send(text)));
  await untilAll("six messages", certified(6));
  assert.deepEqual(
    other.get().rows.map((row) => payloadOf(row).had),
    [0, 1, 2, 3, 4, 5],
  );
  assert.equal((await shop.history(owner.address)).total, 6);

  await Promise.all(numbers(6, 8).map((text) => other.send(text)));
  await untilAll("nine messages", certified(9));
  for (const tab of tabs) assert.deepEqual([textsIn(tab.get()), tab.get().unread], [textsIn(other.get()), 3]);
  await tabs[1].markRead();
  await until("the other tab", () => tabs[0].get().unread === 0);

  await owner.close();
  await other.send("9");
  await until("the remaining tab", () => certified(10)(tabs[1].get()) && tabs[1].get().unread === 1);
});
