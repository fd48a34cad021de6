// @ts-nocheck
// Counts the calls that a page's views make to the engine. The tests use the simulated year's `World`, so the counts do
// not depend on timing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conversation, conversations } from "../../web-client/ts/app/conversations.ts";
import { serve } from "../../web-client/ts/app/serve.ts";
import { ConversationLoader } from "../../web-client/ts/conversations/loader.ts";
import { SHOWN_LOG_PREFIX, SEEN_PREFIX } from "../../web-client/ts/rules/conversation_keys.ts";
import { isServiceOperation } from "../../web-client/ts/services/operations.ts";
import { SUSPENDED_PREFIX } from "../../web-client/ts/users/agent_suspensions.ts";
import { userOfDeviceListKey } from "../../web-client/ts/users/device_directory.ts";
import { PostCache } from "../../web-client/ts/conversations/post_cache.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine, OPERATIONS } from "../support/year/engine.mjs";
import { createIdentity, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { SECOND } from "../support/year/scheduler.mjs";
import { World } from "../support/year/world.mjs";

/**
 * Sets up a reader who has received and read two posts from each of `count` authors. If `user` is given, the authors
 * are that user's devices.
 */
async function readerWith(count, user) {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  world.limits = { ...world.limits, rowsPerPage: 50, unfinishedPosts: 1_024 };
  const engine = new Engine(world, createIdentity("reader"));
  const authors = Array.from(
    { length: count },
    (_, at) => new Process(new Engine(world, createIdentity(`author-${at}`, user))),
  );
  const post = (author, text) => conversation(author.endpoint, engine.address).send(text);
  const first = new Process(engine);
  conversations(first.endpoint).subscribe(() => undefined);
  for (const author of authors) {
    void first.endpoint.accept(author.endpoint.address);
    for (const text of ["one", "two"]) void post(author, text);
    await world.pass(SOON_MS);
  }
  for (const { endpoint } of authors) {
    const view = conversation(first.endpoint, endpoint.address);
    void view.load().then(() => view.markRead());
  }
  await world.pass(SOON_MS);
  await first.close();
  return { world, engine, authors, post };
}

/**
 * Opens a page with the conversation list and one view, which marks its rows as read. The page owns the store, so its
 * `taken()` returns the counts of all calls to the engine since it was last called.
 */
function openPage(engine, author) {
  const process = new Process(engine);
  const call = process.call.bind(process);
  const calls = [];
  let posts = 0;
  process.call = async (operation, ...rest) => {
    if (!isServiceOperation(operation)) calls.push(operation);
    const result = await call(operation, ...rest);
    if (operation === "history") posts += result.split("\n").length - 2;
    return result;
  };
  const list = conversations(process.endpoint);
  const view = conversation(process.endpoint, author.endpoint.address);
  const page = { process, list, view, calls };
  list.subscribe(() => undefined);
  view.subscribe(({ isLoading, unread }) => {
    if (!isLoading) page.callsBeforeView ??= [...calls];
    if (unread > 0) void view.markRead();
  });
  page.taken = () => {
    const counts = { verifiedPosts: posts };
    for (const operation of calls.splice(0)) counts[operation] = (counts[operation] ?? 0) + 1;
    posts = 0;
    return counts;
  };
  return page;
}

test("page load verifies one post per list entry, and the open view does not wait for the list", async (t) => {
  const { world, engine, authors } = await readerWith(20);
  const reads = t.mock.method(OPERATIONS, "readValue").mock;
  const page = openPage(engine, authors[0]);
  await world.pass(SOON_MS);
  assert.equal(page.list.get().conversations.length, 20);
  const { verifiedPosts, history, peekPage, readValue, writeValue } = page.taken();
  assert.deepEqual([verifiedPosts, history, peekPage, writeValue], [21, 20, 1, undefined]);
  // Checking an author takes two reads: its suspension, and its last checked post. The open view reads its log of shown
  // posts, and its member's suspension twice more.
  const countReads = (prefix) => reads.calls.filter((call) => call.arguments[1].startsWith(prefix)).length;
  assert.deepEqual(
    [readValue, ...[SUSPENDED_PREFIX, "users/counted/", SHOWN_LOG_PREFIX].map(countReads)],
    [43, 22, 20, 1],
  );
  assert.ok(page.callsBeforeView.filter((operation) => operation === "history").length <= 5);
});

test("showing a new post on an open page takes one acknowledgment, and one write to record its check", async () => {
  const { world, engine, authors, post } = await readerWith(3);
  const page = openPage(engine, authors[0]);
  void post(authors[0], "to the top");
  await world.pass(SOON_MS);
  page.taken();
  void post(authors[0], "news");
  await world.pass(SOON_MS);
  const [{ last, unread }] = page.list.get().conversations;
  assert.deepEqual(
    [page.view.get().rows.at(-1).text, last.text, last.status, unread],
    ["news", "news", "certified", 0],
  );
  assert.deepEqual(page.taken(), { verifiedPosts: 0, acknowledge: 1, writeValue: 1 });
});

test("a new post makes the owner load only the last few posts of a long window", async (t) => {
  const { world, engine, authors, post } = await readerWith(1);
  const page = openPage(engine, authors[0]);
  for (let count = 0; count < 40; count++) void post(authors[0], `post ${count}`);
  while (page.view.get().rows.length < 42 || page.view.get().unread > 0) await world.pass(SOON_MS);
  await world.pass(SOON_MS);
  const reads = t.mock.method(PostCache.prototype, "read").mock;
  void post(authors[0], "news");
  await world.pass(SOON_MS);
  const longest = Math.max(...reads.calls.map(({ arguments: [, start, end] }) => end - start));
  assert.deepEqual([page.view.get().rows.length, longest], [43, 5]);
});

test("forget() deletes the record of which of an agent's posts a view has checked", async () => {
  const { world, engine, authors } = await readerWith(1);
  const marks = () => [...engine.database.keys()].filter((key) => key.startsWith("users/counted/")).length;
  const before = marks();
  void new Process(engine).endpoint.forget(authors[0].endpoint.address);
  await world.pass(SOON_MS);
  assert.deepEqual([before, marks()], [1, 0]);
});

test("showing a post from a user's device takes one acknowledgment, one write and no reads", async () => {
  const { world, engine, authors, post } = await readerWith(1, "user:ann");
  const page = openPage(engine, authors[0]);
  for (const text of ["to the top", "news"]) {
    page.taken();
    void post(authors[0], text);
    await world.pass(5 * SECOND);
  }
  const { from, text, status } = page.view.get().rows.at(-1);
  assert.deepEqual([from, text, status], ["user:ann", "news", "certified"]);
  assert.deepEqual(page.taken(), { verifiedPosts: 0, acknowledge: 1, writeValue: 1 });
});

test("updating a list entry reads no stored device list, even after 100 other users are loaded", async (t) => {
  const { world, engine, authors } = await readerWith(1, "user:ann");
  const process = new Process(engine);
  const { endpoint } = process;
  const list = conversations(endpoint);
  list.subscribe(() => undefined);
  await world.pass(SOON_MS);
  for (let other = 0; other < 100; other++) void process.call("storedDevices", [`user:other-${other}`]);
  await world.pass(SECOND);
  const reads = t.mock.method(OPERATIONS, "readValue").mock;
  void endpoint.send(authors[0].endpoint.address, "news", { until: "stored" });
  await world.pass(SOON_MS);
  assert.equal(list.get().conversations[0].last.text, "news");
  assert.deepEqual(reads.calls.map((call) => call.arguments[1]).filter(userOfDeviceListKey), []);
});

test("a tab that missed a post catches up on the next post or when the owning tab changes", async () => {
  const { world, engine, authors, post } = await readerWith(1);
  const process = new Process(engine);
  const view = conversation(process.endpoint, authors[0].endpoint.address);
  const list = conversations(process.endpoint);
  for (const live of [view, list]) live.subscribe(() => undefined);
  const shownAfter = async (text) => {
    void post(authors[0], text);
    await world.pass(SOON_MS);
    const [{ last, unread }] = list.get().conversations;
    return [
      view
        .get()
        .rows.filter(({ isUnread }) => isUnread)
        .map((row) => row.text)
        .join(""),
      last.text,
      unread,
    ];
  };
  await shownAfter("a");
  process.isDeaf = true;
  assert.deepEqual(await shownAfter("b"), ["a", "a", 1]);
  process.isDeaf = false;
  assert.deepEqual(await shownAfter("c"), ["abc", "c", 3]);
  process.missEvents(SOON_MS / 2);
  assert.deepEqual(await shownAfter("d"), ["abcd", "d", 4]);
  assert.deepEqual(await shownAfter("e"), ["abcde", "e", 5]);
});

test("an agent that only runs serve() does not subscribe to view events", async () => {
  const { world, engine, authors, post } = await readerWith(1);
  void serve(new Process(engine).endpoint, () => "pong");
  void post(authors[0], "ping");
  await world.pass(SOON_MS);
  assert.deepEqual([engine.storedAt(authors[0].endpoint.address).certified, engine.owner.viewListeners.size], [4, 0]);
});

test("a read post stays read after reopening if its author went offline before certification", async () => {
  const { world, engine, authors, post } = await readerWith(1);
  const page = openPage(engine, authors[0]);
  page.view.subscribe(({ rows }) => rows.at(-1)?.text === "bye" && authors[0].crash());
  void post(authors[0], "bye");
  await world.pass(SOON_MS);
  await page.process.close();
  const again = conversation(new Process(engine).endpoint, authors[0].endpoint.address);
  void again.load();
  await world.pass(SOON_MS);
  const { rows, unread } = again.get();
  assert.deepEqual([rows.at(-1).progress.stage, unread], ["stored", 0]);
});

test("a page does not retry in a loop when the store fails to save its read markers", async () => {
  const { world, engine, authors, post } = await readerWith(1);
  void post(authors[0], "bye");
  await world.pass(SOON_MS);
  await authors[0].close();
  const process = new Process(engine);
  const call = process.call.bind(process);
  let rejections = 0;
  process.call = (operation, ...rest) => {
    if (operation !== "writeValue" || !rest[0][0].startsWith(SEEN_PREFIX) || rejections > 20)
      return call(operation, ...rest);
    rejections += 1;
    return world.time.sleep(50).then(() => Promise.reject(new Error("the store is full")));
  };
  const view = conversation(process.endpoint, authors[0].endpoint.address);
  view.subscribe(({ unread }) => unread > 0 && view.markRead().catch(() => undefined));
  await world.pass(SOON_MS);
  // Each of three snapshots causes one failed write: when the post arrives, when its read marker is rolled back, and
  // when the view starts waiting for the author.
  assert.deepEqual([view.get().unread, rejections], [1, 3]);
});

test("a page fetches 300 unread posts in five calls and acknowledges the loaded ones in one", async () => {
  const { world, engine, authors, post } = await readerWith(1);
  const background = new Process(engine);
  for (let count = 0; count < 300; count++) void post(authors[0], `post ${count}`);
  while (engine.inbox.size < 300) await world.pass(SOON_MS);
  await background.close();
  const page = openPage(engine, authors[0]);
  const counts = new Set();
  page.view.subscribe(({ unread }) => counts.add(unread));
  await world.pass(SOON_MS);
  const { verifiedPosts, history, peekPage, acknowledge } = page.taken();
  // The list reads the last post, and the view reads the 49 before it.
  assert.deepEqual([verifiedPosts, history, peekPage, acknowledge], [50, 2, 5, 1]);
  assert.deepEqual([...counts].filter(Boolean), [300, 250], "the page draws no countdown");
  assert.equal(page.list.get().conversations[0].unread, 250);
});

test("another tab's write to the shown-post log updates the view without reloading the list", async (t) => {
  const { world, engine, authors } = await readerWith(1);
  const { view } = openPage(engine, authors[0]);
  await world.pass(SOON_MS);
  const { mock } = t.mock.method(ConversationLoader.prototype, "loadPosts");
  void new Process(engine).endpoint.values.put(SHOWN_LOG_PREFIX + view.address, [{ kind: "changed", key: "a key" }]);
  await world.pass(SOON_MS);
  assert.deepEqual([view.get().changedRows, mock.callCount()], [["a key"], 0]);
});

test("a reopened view starts as loading, and gets its posts without verifying them again", async (t) => {
  const { world, engine, authors, post } = await readerWith(2);
  const { endpoint } = new Process(engine);
  const open = () => authors.map((author) => conversation(endpoint, author.endpoint.address));
  const subscriptions = open().map((view) => view.subscribe(() => undefined));
  await world.pass(SOON_MS);
  for (const unsubscribe of subscriptions) unsubscribe();
  void post(authors[0], "news");
  await world.pass(SOON_MS);
  const reads = t.mock.method(OPERATIONS, "history").mock;
  const views = open();
  const shown = () => views.map((view) => `${view.get().isLoading} ${view.get().rows.map(({ text }) => text)}`);
  assert.deepEqual(shown(), ["true ", "true "]);
  for (const view of views) view.subscribe(() => undefined);
  await world.pass(SOON_MS);
  assert.deepEqual([shown(), reads.callCount()], [["false one,two,news", "false one,two"], 0]);
});

test("a view retries loading an invitation's preview with backoff, and only while subscribed", async (t) => {
  const { world, engine } = await readerWith(0);
  const { endpoint } = new Process(engine);
  const from = new Engine(world, createIdentity("stranger")).address;
  const preview = t.mock.method(OPERATIONS, "preview", async () => null);
  const invitation = { address: from, from, members: [from, endpoint.address], isWaiting: true };
  t.mock.method(OPERATIONS, "invitations", () => [invitation]);
  const view = conversation(endpoint, from);
  const unsubscribe = view.subscribe(() => undefined);
  await world.pass(20 * SECOND);
  unsubscribe();
  await world.pass(20 * SECOND);
  assert.equal(preview.mock.callCount(), 5);
  view.subscribe(() => undefined);
  await world.pass(SECOND);
  preview.mock.mockImplementation(async () => [{ type: "text", text: "May I?" }]);
  await world.pass(60 * SECOND);
  assert.equal(view.get().invitation.preview, "May I?");
});
