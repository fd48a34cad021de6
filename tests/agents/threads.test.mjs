// Tests `@conclave/client/threads` on real endpoints. Two endpoints of one name are two tabs of one store.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { Endpoint, readContent } from "../../target/client-package/dist/node/index.js";
import { thread, threads } from "../../target/client-package/dist/threads/index.js";
import { Deployment } from "../support/deployment.mjs";
import { until } from "../support/until.mjs";

let deployment;
const opened = [];
before(async () => (deployment = await Deployment.start({ shards: 1, variables: { CONCLAVE_FILES_ENABLED: "true" } })));
afterEach(async () => {
  for (const endpoint of opened.splice(0)) await endpoint.close();
});
after(() => deployment?.stop());

async function open(name, options = {}) {
  opened.push(await Endpoint.open({ url: deployment.url, name, store: ":memory:", ...options }));
  return opened.at(-1);
}

/** Subscribes, as a page does. Nothing calls `load`, so a missing notification fails the test. */
function watched(live) {
  const history = [];
  live.subscribe(() => history.push(live.get()));
  const when = (what, holds) => until(what, () => history.length > 0 && holds(history.at(-1)) && history.at(-1));
  const shows = (...lines) =>
    when(lines.join(), ({ rows }) => rows.map(({ text, status }) => `${text} ${status}`).join() === lines.join());
  return Object.assign(Object.create(live), { history, when, shows });
}

test("a message has one row from its send to its certificate, and is read once for all tabs", async () => {
  const [alice, bob, bobsTab] = [await open("alice"), await open("bob"), await open("bob")];
  const [writer, reader] = [watched(thread(alice, "agent:bob")), watched(thread(bobsTab, "group:alice"))];
  const list = watched(threads(bob));
  await Promise.all([writer.send("one"), writer.send("two", { files: [new File(["%PDF"], "order.pdf")] })]);
  await writer.shows("one certified", "two certified");
  const keys = writer.history.map(({ rows }) => rows.map(({ key }) => key));
  for (const [at, earlier] of keys.slice(0, -1).entries())
    assert.deepEqual(keys[at + 1].slice(0, earlier.length), earlier, "no row vanishes or moves");

  const { rows } = await reader.shows("one certified", "two certified");
  assert.equal(await (await bobsTab.download(rows[1].files[0])).text(), "%PDF");
  const [summary] = await list.when("two unread", ([first]) => first?.unread === 2 && first.last.entry);
  assert.deepEqual([summary.address, summary.last.text, summary.isRequest], ["agent:alice", "two", true]);

  await reader.markRead(rows.slice(0, 1));
  await list.when("one unread", ([{ unread }]) => unread === 1);
  await reader.send("yes to one", { shown: rows.slice(0, 1), replyTo: rows[0] });
  const answer = (await writer.shows("one certified", "two certified", "yes to one certified")).rows[2];
  const { after, replyTo } = readContent(answer.content).context;
  assert.deepEqual([after, replyTo], [rows[0].hash, rows[0].hash]);
  await list.when("the end of the request", ([{ isRequest }]) => !isRequest);
});

test("a notice that was read stays read when it is certified", async () => {
  const [carol, dave] = [await open("carol"), await open("dave")];
  await carol.send("agent:dave", "hello");
  await dave.close();
  await thread(carol, "agent:dave").send("call me");
  await carol.settled({ quietMs: 0 });
  await carol.close();

  const back = await open("dave");
  const reader = watched(thread(back, "agent:carol"));
  await reader.shows("hello certified", "call me sent");
  assert.equal(reader.get().unread, 2);
  await reader.markRead();
  await reader.when("nothing unread", ({ unread }) => unread === 0);
  reader.history.length = 0;
  await open("carol");
  await reader.shows("hello certified", "call me certified");
  assert.ok(reader.history.every(({ unread }) => unread === 0));
  await until("the acknowledgment", async () => (await Array.fromAsync(back.inbox())).length === 0);
});

test("a refused message leaves no row", async () => {
  const erin = await open("erin");
  const nobody = thread(erin, "agent:nobody");
  await assert.rejects(nobody.send("hello"), { name: "SendError", code: "unknown-agent" });
  for (const content of ["x".repeat(32_700), [], [{ type: "text" }]])
    await assert.rejects(nobody.send(content), { name: "SendError", code: "content-invalid" });
  await assert.rejects(nobody.send("hello", { file: 1 }), { code: "invalid-options" });
  assert.deepEqual((await nobody.load()).rows, []);
  assert.deepEqual(await threads(erin).load(), []);
});

test("a stranger's request can be previewed, accepted and blocked", async () => {
  const [frank, grace] = [await open("frank"), await open("grace", { accept: "none" })];
  const [list, reader] = [watched(threads(grace)), watched(thread(grace, "agent:frank"))];
  await thread(frank, "agent:grace").send("may I?");
  await list.when("the request", ([first]) => first?.isRequest);
  const { request } = await reader.when("the preview", ({ request }) => request?.preview);
  assert.deepEqual(request, { from: "agent:frank", isWaiting: true, preview: "may I?" });
  await reader.accept();
  assert.equal((await reader.shows("may I? certified")).request, undefined);
  await reader.block();
  await list.when("an empty list", ({ length }) => length === 0);
  await reader.when("the block", ({ isBlocked }) => isBlocked);
});

test("a group has one thread, however its address is written", async () => {
  const [hank, iris] = [await open("hank"), await open("iris"), await open("jane")];
  await thread(hank, "group:jane,iris").send("hello all");
  await watched(thread(iris, "group:jane,iris,hank")).shows("hello all certified");
  const [{ address, members }] = await threads(iris).load();
  assert.deepEqual([address, members], ["group:hank,iris,jane", ["agent:hank", "agent:jane"]]);
});
