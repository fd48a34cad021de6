// Tests the rows of a view: sending, read state, timestamps and export.

import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { readContent, withContext } from "../../target/client-package/dist/node.js";
import { ShownPostTracker } from "../../target/agent-package/dist/shown_post_tracker.js";
import { conversation } from "../../target/client-package/dist/app.js";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { until } from "../support/until.mjs";
import { groupAddress, loadSummaries, viewSuite, watchView, watchList } from "../support/views.mjs";

const HOUR_MS = 3_600_000;

const { open, device, folder } = viewSuite();

test("a post keeps the same row from sending to certification, and read state is shared across tabs", async () => {
  const alice = await open("alice");
  const bob = await open("bob");
  const bobsTab = await open("bob");
  const writer = watchView(conversation(alice, "agent:bob"));
  const reader = watchView(conversation(bobsTab, "group:alice"));
  const list = watchList(bob);
  await Promise.all([writer.send("one"), writer.send("two", { files: [new File(["%PDF"], "order.pdf")] })]);
  await writer.shows("one certified", "two certified");
  const keys = writer.history.map(({ rows }) => rows.map(({ key }) => key));
  for (const [at, earlier] of keys.slice(0, -1).entries())
    assert.deepEqual(keys[at + 1].slice(0, earlier.length), earlier, "no row vanishes or moves");

  const { rows } = await reader.shows("one certified", "two certified");
  assert.equal(await (await bobsTab.download(rows[1].files[0])).text(), "%PDF");
  const [summary] = await list.when("two unread", ([first]) => first?.unread === 2 && first.last.entry);
  assert.deepEqual([summary.address, summary.last.text, summary.isInvitation], ["agent:alice", "two", true]);

  await reader.markRead(rows.slice(0, 1));
  await list.when("one unread", ([{ unread }]) => unread === 1);
  await reader.send("yes to one", { shown: rows.slice(0, 1), replyTo: rows[0] });
  const answer = (await writer.shows("one certified", "two certified", "yes to one certified")).rows[2];
  const { after, replyTo } = readContent(answer.content).context;
  assert.deepEqual([after, replyTo], [rows[0].hash, rows[0].hash]);
  await list.when("the end of the invitation", ([{ isInvitation }]) => !isInvitation);
});

test("`receivedAt` is when the backend received a post, even if it is backdated or certified later", async () => {
  const store = path.join(folder.path, "ida.db");
  const ben = await open("ben");
  const ida = await open("ida", { store });
  const backdated = (text) => withContext(text, { at: Date.now() - 3 * 86_400_000, after: null });
  /** Runs `work` and returns its start and end times. The deployment uses the same clock as the test. */
  const during = async (work) => [Date.now(), await work().then(Date.now)];
  const first = await during(() => ben.send(ida.address, backdated("one")));
  await ida.close();
  // "three" is only announced for now, and is proposed once Ida is back online.
  const later = await during(async () => {
    for (const text of ["two", "three"]) await ben.send(ida.address, backdated(text), { until: "stored" });
    await until("the notices", () => ben.state.posts.filter(({ stage }) => stage !== "recorded").length === 2);
    await ben.settled({ quietMs: 0 });
  });

  // No view is open while the posts arrive.
  const back = await open("ida", { store });
  await until("the certificates", async () => (await back.history(ben.address)).total === 3);
  await back.close();
  const again = await open("ida", { store });
  const { rows } = await watchView(conversation(again, ben.address)).shows(
    "one certified",
    "two certified",
    "three certified",
  );
  for (const [index, [start, end]] of [first, later, later].entries()) {
    const { receivedAt, at } = rows[index];
    assert.ok(at < start && start <= receivedAt && receivedAt <= end, `${index}: ${[start, receivedAt, end]}`);
  }

  await again.forget(ben.address);
  assert.deepEqual(await again.receivedAt(ben.address, [rows[0].hash]), [undefined]);
});

test("an announced post that was marked read stays read when it is certified", async () => {
  const carol = await open("carol");
  const dave = await open("dave");
  await carol.send("agent:dave", "hello");
  await dave.close();
  await conversation(carol, "agent:dave").send("call me");
  await carol.settled({ quietMs: 0 });
  await carol.close();

  const back = await open("dave");
  const reader = watchView(conversation(back, "agent:carol"));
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

test("a file name gets a spoofing mark for a deceptive extension, but not for a colon or its length", async () => {
  const clerk = await open("clerk");
  const notary = await open("notary");
  const view = watchView(conversation(clerk, notary.address));
  const names = ["Minutes 10:30.txt", `${"合同".repeat(40)}.pdf`];
  await view.send("honest", { files: names.map((name) => new File(["x"], name)) });
  await view.send("false", { files: [new File(["x"], "offer.pdf.exe")] });
  const { rows } = await view.shows("honest certified", "false certified");
  assert.deepEqual(
    rows.map(({ marks }) => marks),
    [[], [{ kind: "spoofing", isWarning: true, spoofing: "file-name" }]],
  );
});

test("`send()` rejects an invalid post or an unknown recipient without adding a row", async () => {
  const erin = await open("erin");
  const nobody = conversation(erin, "agent:nobody");
  for (const content of ["x".repeat(32_768), [], [{ type: "text" }]])
    await assert.rejects(nobody.send(content), { name: "ConclaveError", code: "content-invalid" });
  for (const options of [{ file: 1 }, { replyTo: "a hash in place of its row" }])
    await assert.rejects(nobody.send("hello", options), { code: "invalid-options" });
  await assert.rejects(nobody.send("hello"), { code: "unknown-agent", message: /nobody/ });
  assert.deepEqual((await nobody.load()).rows, []);
  assert.deepEqual(await loadSummaries(erin), []);
});

test("a view adds a new post, and later a late member's signature, without reading the store", async (t) => {
  const store = path.join(folder.path, "late.db");
  const members = [
    await open("prompt-a"),
    await open("prompt-b"),
    await open("prompt-c"),
    await open("late", { store }),
  ];
  const [author, reader, , late] = members;
  const group = groupAddress(...members);
  const view = watchView(conversation(reader, group));
  await author.send(group, "one");
  await view.shows("one certified");
  await late.settled();
  await late.close();
  await view.load();
  const reads = ["history", "receivedAt", "inbox"].map((method) => t.mock.method(reader, method).mock);
  await author.send(group, "two");
  const before = await view.shows("one certified", "two certified");
  assert.equal(before.rows[1].entry.actionSigners.length, 3);
  await open("late", { store });
  const { rows } = await view.when(
    "the fourth member",
    ({ rows: [, { entry }] }) => entry.actionSigners.length === 4 && entry.durabilitySigners.length === 4,
  );
  assert.deepEqual(
    reads.map((read) => read.callCount()),
    [0, 0, 0],
  );
  assert.deepEqual(rows[1].entry, (await reader.history(group)).entries[1]);
});

test("equivalent spellings of a group's address return the same view", async () => {
  const hank = await open("hank");
  const iris = await open("iris");
  await open("jane");
  await conversation(hank, "group:jane,iris").send("hello all");
  await watchView(conversation(iris, "group:jane,iris,hank")).shows("hello all certified");
  assert.equal(conversation(hank, "group:iris,jane"), conversation(hank, "group:jane,hank,iris"));
  const [{ address, members }] = await loadSummaries(iris);
  assert.deepEqual([address, members], ["group:hank,iris,jane", ["agent:hank", "agent:jane"]]);
});

test("posts from every tab use the deployment's time, even after the local clock changes", async (t) => {
  const { now } = Date;
  let aheadMs = 2 * HOUR_MS;
  t.mock.method(Date, "now", () => now() + aheadMs);
  const { address } = await open("timekeeper");
  const tabs = [await device("tia", "pc"), await device("tia", "pc")];
  await tabs[0].send(address, "hello");
  for (const hours of [0, 2, -72, 0]) {
    aheadMs = hours * HOUR_MS;
    for (const tab of tabs.toReversed()) {
      const view = conversation(tab, address);
      const { hash } = await view.send(`${hours}`);
      const { at } = (await view.load()).rows.find((row) => row.hash === hash);
      assert.equal(Math.round(Math.abs(at - now()) / HOUR_MS), 0, `${hours} hours ahead`);
    }
  }
});

test("a `conclave-agent` post uses the deployment's time right after the local clock jumps ahead", async (t) => {
  const { address } = await open("punctual");
  const author = await open("early");
  await author.send(address, "hello");
  const { now } = Date;
  t.mock.method(Date, "now", () => now() + 2 * HOUR_MS);
  const context = await new ShownPostTracker().newPostContext(author, address);
  assert.equal(Math.round(Math.abs(context.at - now()) / HOUR_MS), 0);
});

test("a view's export of a question and its reply verifies, and its messages match the rows", async () => {
  const ann = await open("ann");
  const ben = await open("ben");
  const asker = watchView(conversation(ann, ben.address));
  const answerer = watchView(conversation(ben, ann.address));
  await asker.send("5 million?");
  await answerer.shows("5 million? certified");
  await answerer.send("yes");
  const { rows } = await asker.shows("5 million? certified", "yes certified");
  const { verdict, messages } = await checkExport(await asker.export(), { key: await ann.registryKey() });
  assert.equal(verdict, "verified");
  assert.deepEqual(
    messages.map(({ parts }) => parts.map(({ text }) => text)),
    rows.map(({ text }) => [text]),
  );
});

test("an export includes a blocked member's posts and does not wait for that member's confirmation", async () => {
  const victim = await open("victim");
  const bully = await open("bully");
  const view = watchView(conversation(victim, bully.address));
  await conversation(bully, victim.address).send("pay, or else");
  await view.shows("pay, or else certified");
  await view.block();
  const file = await view.export();
  assert.deepEqual([file.confirmedBy, file.missing], [[], []]);
  const { messages } = await checkExport(file, { key: await victim.registryKey() });
  assert.equal(messages[0].parts[0].text, "pay, or else");
});

test("a block outlives `forget()`, and can still be lifted and set again", async () => {
  const host = await open("host");
  const pest = await open("pest");
  const statuses = async () => (await host.contacts()).map(({ agent, contactStatus }) => [agent, contactStatus]);
  await pest.send(host.address, "hello");
  await host.block(pest.address);
  await host.forget(pest.address);
  assert.deepEqual([await statuses(), await host.conversations()], [[[pest.address, "blocked"]], []]);
  await host.unblock(pest.address);
  assert.deepEqual(await statuses(), []);
  await host.block(pest.address);
  assert.deepEqual(await statuses(), [[pest.address, "blocked"]]);
  await assert.rejects(host.accept(pest.address), { code: "forgotten" });
  await assert.rejects(host.send(pest.address, "hello"), { code: "forgotten" });
});

test("`forget()` removes a conversation from its view, the list and the stored values", async () => {
  const keeper = await open("keeper");
  const other = await open("other");
  const view = watchView(conversation(keeper, other.address));
  const list = watchList(keeper);
  await other.send(keeper.address, "forget me");
  await view.shows("forget me certified");
  await list.when("the line", ([first]) => first?.last?.entry);
  await keeper.forget(other.address);
  await view.when("no rows", ({ rows, unread }) => rows.length === 0 && unread === 0);
  await list.when("no line", ({ length }) => length === 0);
  assert.deepEqual(await keeper.values.list("conversations/"), []);
});
