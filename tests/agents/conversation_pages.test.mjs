// Tests paging in long conversations and long lists, and how much a view reads from the store. No network delay is
// simulated, because the store does the work under test.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { conversation, conversations } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { LocalEndpoint } from "../../target/client-package/dist/owner/local_endpoint.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { until } from "../support/until.mjs";
import { internalsOf } from "../support/internals.mjs";

const PAGE = 4;

let deployment;
before(async () => (deployment = await Deployment.start({ shards: 1 })));
after(() => deployment?.stop());
const folder = temporaryFolder();
after(() => folder.remove());

/** Opens an endpoint with a small page size. */
async function open(t, name) {
  const endpoint = await Endpoint.open({ url: deployment.url, name, store: ":memory:" });
  t.after(endpoint.close);
  internalsOf(endpoint).limits = { ...internalsOf(endpoint).limits, rowsPerPage: PAGE };
  return endpoint;
}

/**
 * Calls `onResult` after each later call of `operation` on any engine in this process, and delays the result for it.
 */
function afterEngineCall(t, operation, onResult) {
  const { call } = LocalEndpoint.prototype;
  t.mock.method(LocalEndpoint.prototype, "call", async function (name, args, signal) {
    const result = await call.call(this, name, args, signal);
    if (name === operation) await onResult(args, result);
    return result;
  });
}

/** Returns an array that records the address and the positions of each history page that is read from now on. */
function recordReads(t) {
  const reads = [];
  afterEngineCall(t, "history", ([address], lines) => {
    const { from, next } = JSON.parse(lines.split("\n", 1)[0]);
    reads.push({ address, positions: numbers(from[0], next[0] - 1).map(Number) });
  });
  return reads;
}

const numbers = (first, last) => Array.from({ length: last - first + 1 }, (_, at) => String(first + at));
const textsIn = ({ rows }) => rows.map(({ text }) => text);
const positionsRead = (reads) => reads.splice(0).flatMap(({ positions }) => positions);

async function fill(author, reader, count) {
  await Promise.all(numbers(0, count - 1).map((text) => author.send(reader.address, text)));
  const isComplete = ({ address, posts }) => address === author.address && posts === count;
  await until("all posts", async () => (await reader.conversations()).some(isComplete));
}

/**
 * Announces a post without certifying it. The author is a `Liar`, even where it behaves honestly, so that a test can
 * choose when each post is certified.
 */
async function announce(author, reader, text) {
  const [post] = await author.announce(reader.address, [text]);
  await until("the notice", () => reader.state.posts.length > 0);
  return post;
}

async function certify(author, reader, post) {
  await author.certify(reader.address, [post]);
  await until("the certificate", () => reader.state.posts.length === 0);
}

test("a view opens at a given post, pages in both directions, and jumps to the end on `send()`", async (t) => {
  const ann = await open(t, "ann");
  const tab = await open(t, "ann");
  const leftBehind = conversation(tab, "agent:ben");
  await leftBehind.load();
  await fill(await open(t, "ben"), ann, 45);
  const reads = recordReads(t);
  assert.deepEqual(textsIn(await leftBehind.load()), numbers(41, 44), "a view that is far behind begins again");
  const view = conversation(ann, "agent:ben");
  const ends = ({ hasOlder, hasNewer } = view.get()) => ({ hasOlder, hasNewer });
  assert.deepEqual(textsIn(await view.load()), numbers(41, 44));
  assert.deepEqual([view.get().unread, positionsRead(reads)], [45, []], "the commits have supplied the newest posts");
  await view.loadOlder();
  assert.deepEqual(textsIn(view.get()), numbers(37, 44));
  assert.ok(positionsRead(reads).every((position) => position >= 37 && position <= 40));

  const all = await Array.fromAsync(view.scan());
  assert.deepEqual(textsIn({ rows: all }), numbers(0, 44).reverse());
  assert.deepEqual(textsIn(await view.load()), numbers(37, 44), "a scan leaves the rows as they are");

  await view.openAt(all.find(({ text }) => text === "20").key);
  await Promise.all([view.openAt(), view.loadOlder()]);
  assert.deepEqual(textsIn(view.get()), numbers(41, 44), "scrolling does not cancel a jump");

  await view.openAt(all.find(({ text }) => text === "5").key);
  assert.deepEqual([textsIn(view.get()), ends()], [numbers(3, 6), { hasOlder: true, hasNewer: true }]);
  await view.loadOlder();
  await view.loadNewer();
  assert.deepEqual([textsIn(view.get()), ends()], [numbers(0, 10), { hasOlder: false, hasNewer: true }]);
  await view.markRead();
  assert.equal((await view.load()).unread, 34, "the newer posts stay unread");
  for (const key of ["nonsense", `agent:ben pst_${"A".repeat(43)}`])
    await assert.rejects(view.openAt(key), { code: "not-found" });
  assert.deepEqual(textsIn(await view.load()), numbers(0, 10));

  await view.send("mine");
  assert.deepEqual([textsIn(view.get()).at(-1), ends()], ["mine", { hasOlder: true, hasNewer: false }]);
  await view.markRead();
  assert.equal((await view.load()).unread, 45 - 11 - view.get().rows.filter(({ mine }) => !mine).length);
  await view.markRead(all);
  assert.equal((await view.load()).unread, 0, "rows from `scan` need not be loaded");
});

test("a new post updates only its own view and list entry, without reading the history", async (t) => {
  const cem = await open(t, "cem");
  const busy = await open(t, "busy");
  for (const author of [await open(t, "quiet"), busy]) {
    await cem.accept(author.address);
    await fill(author, cem, 2);
  }
  const quietView = conversation(cem, "agent:quiet");
  const busyView = conversation(cem, busy.address);
  const list = conversations(cem);
  for (const live of [quietView, busyView, list]) t.after(live.subscribe(() => undefined));
  await cem.settled();
  for (const live of [quietView, busyView, list]) await live.load();
  const quietSnapshot = quietView.get();
  const quietLine = list.get().conversations.find(({ address }) => address === "agent:quiet");
  const reads = recordReads(t);

  await busy.send(cem.address, "news");
  await until(
    "the post",
    () => busyView.get().rows[2]?.entry && list.get().conversations[0].last.entry?.position === 2,
  );
  assert.deepEqual(reads, []);
  assert.equal(quietView.get(), quietSnapshot);
  assert.equal(list.get().conversations[1], quietLine);
});

test("a list with a `limit` reads only the listed conversations, and a longer list reuses them", async (t) => {
  const first = await open(t, "dora");
  for (const name of ["one", "two", "three"]) {
    await fill(await open(t, name), first, 1);
    await conversations(first).load();
  }
  await first.close();

  const dora = await open(t, "dora");
  const reads = recordReads(t);
  const addressesIn = (lines) => lines.map(({ address }) => address);
  const listed = (list) => addressesIn(list.conversations);
  assert.deepEqual(listed(await conversations(dora, { limit: 1 }).load()), ["agent:three"]);
  assert.deepEqual([...new Set(addressesIn(reads))], ["agent:three"]);
  const longer = conversations(dora, { limit: 5 });
  assert.deepEqual(listed(longer.get()), ["agent:three"]);
  assert.deepEqual(listed(await longer.load()), ["agent:three", "agent:two", "agent:one"]);
  assert.throws(() => conversations(dora, { limit: 0 }), { code: "invalid-options" });
});

test("each post is acknowledged once even if `markRead()` is called on every snapshot", async (t) => {
  // Enough posts to fill more than one page of the inbox.
  const posts = 70;
  const eve = await open(t, "eve");
  await fill(await open(t, "fred"), eve, posts);
  const acknowledged = [];
  afterEngineCall(t, "acknowledge", ([ids]) => acknowledged.push(...ids));
  const view = conversation(eve, "agent:fred");
  while ((await view.load()).hasOlder) await view.loadOlder();
  const marks = [];
  t.after(view.subscribe(() => marks.push(view.markRead(), view.markRead())));
  await until("the end of the marking", () => acknowledged.length >= posts && view.get().unread === 0);
  await Promise.all(marks);
  assert.equal(acknowledged.length, posts);
});

test("an unsubscribed view reports no changed rows if a post is certified while its history is read", async (t) => {
  const gus = await open(t, "gus");
  const hal = await Liar.open(t, { url: deployment.url, name: "hal", store: `${folder.path}/hal.db` });
  const view = conversation(gus, "agent:hal");
  await fill(hal.endpoint, gus, PAGE + 1);
  const first = await announce(hal, gus, "first");
  let second;
  afterEngineCall(t, "history", async ([address]) => {
    if (address !== view.address || second !== undefined) return;
    await certify(hal, gus, first);
    second = await announce(hal, gus, "second");
  });
  await view.load();
  await certify(hal, gus, second);
  const after = await view.load();
  assert.deepEqual([textsIn(after).slice(-2), after.changedRows], [["first", "second"], []]);
});

test("the user's next post is not marked crossed once the earlier unread posts are marked as read", async (t) => {
  const ida = await open(t, "ida");
  await fill(await open(t, "jon"), ida, PAGE + 1);
  const view = conversation(ida, "agent:jon");
  await view.load();
  await view.send("first");
  await view.markRead(await Array.fromAsync(view.scan()));
  assert.equal((await view.load()).gap, undefined);
  await view.send("second");
  const own = (await view.load()).rows.filter(({ mine }) => mine);
  assert.deepEqual(
    own.map(({ marks }) => marks.map(({ kind }) => kind)),
    [["crossed"], []],
  );
});

test("a view immediately records that it showed an announced post, without `markRead()`", async (t) => {
  const kim = await open(t, "kim");
  const leo = await Liar.open(t, { url: deployment.url, name: "leo", store: `${folder.path}/leo.db` });
  await fill(leo.endpoint, kim, 1);
  await announce(leo, kim, "offer");
  t.mock.method(internalsOf(kim).clock, "startTimer", () => () => undefined);
  await conversation(kim, "agent:leo").load();
  await until("the note", async () => (await kim.values.list("conversations/shown/")).length === 1);
});

test("sending a post clears the changed-post warning, even if the dismissal cannot be stored", async (t) => {
  const mia = await open(t, "mia");
  const ned = await Liar.open(t, { url: deployment.url, name: "ned", store: `${folder.path}/ned.db` });
  await fill(ned.endpoint, mia, 1);
  const offer = await announce(ned, mia, "5 million");
  const view = conversation(mia, "agent:ned");
  await view.load();
  await certify(ned, mia, { ...offer, content: "3 million" });
  const before = await view.load();
  t.mock.method(mia.values, "update", () => Promise.reject(new Error("no room")));
  await view.send("yes");
  assert.deepEqual([before.changedRows.length, view.get().changedRows.length], [1, 0]);
});
