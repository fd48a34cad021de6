// @ts-nocheck
// Tests what happens to a view's post between Send and the engine (decision 0088). It uses the `World` of the year-long
// simulation. outbox_simulation.test.mjs combines these failures at random.

import assert from "node:assert/strict";
import { test } from "node:test";
import { retireDevice } from "../../web-client/ts/app.ts";
import { CallFailure } from "../../web-client/ts/backend/transport/status.ts";
import { throwIfNewlyUnsent } from "../../web-client/ts/endpoint/posts/wait_until_idle.ts";
import { transferAgentOut } from "../../web-client/ts/endpoint/opening/transfer_agent.ts";
import { ENTRIES_MAX } from "../../web-client/ts/outbox/rules/entries.ts";
import { DraftStore } from "../../web-client/ts/react/chat/composer/draft_store.ts";
import { OUTBOX_PREFIX } from "../../web-client/ts/rules/conversation_keys.ts";
import { ConclaveError } from "../../web-client/ts/rules/errors.ts";
import { VALUE_MIGRATIONS } from "../../web-client/ts/rules/key_value_migrations.ts";
import { MINUTE } from "../support/year/scheduler.mjs";
import { pdf, twoMembers } from "../support/year/two_members.mjs";

const fail = (code, retryable = false) => {
  throw new ConclaveError(code, `it is ${code}`, { retryable });
};
const storedEntries = ({ engine }) => engine.database.keys().filter((key) => key.startsWith(OUTBOX_PREFIX));

function draftIn({ view, endpoint }) {
  globalThis.addEventListener = globalThis.removeEventListener = () => undefined;
  const store = new DraftStore(view.address, () => true);
  store.syncWith(endpoint);
  return store;
}

test("a first post whose recipient's lookup stalls is sent at the next visit", async (t) => {
  const { ann, ben } = await twoMembers({ hasStarted: false });
  const stall = t.mock.method(ann.engine, "pin", () => new Promise(() => undefined));
  assert.equal((await ann.send("I offer 500")).hash, undefined);
  assert.deepEqual([ann.states(), ben.states()], [["I offer 500: queued"], []]);
  stall.mock.restore();
  const next = await ann.reload();
  assert.deepEqual([next.states(), ben.states()], Array(2).fill(["I offer 500: certified"]));
  assert.deepEqual(storedEntries(next), []);
});

test("a file that is sent offline waits in its place, in every tab, and is sent by itself", async () => {
  const { ann, ben, bucket, pass, done } = await twoMembers();
  ann.engine.setNetwork(false);
  await ann.send("the receipt", { files: [pdf("a.pdf")] });
  await ann.send("did you get it?");
  const first = await ann.reload();
  const second = await first.another();
  await pass(600 * MINUTE);
  for (const tab of [first, second]) {
    assert.deepEqual(tab.states(), ["the receipt: queued", "did you get it?: queued"]);
    assert.partialDeepStrictEqual(tab.summary().unsentPost, { postId: tab.rows()[0].postId, needsAuthor: true });
  }
  const keys = first.rows().map(({ key }) => key);
  ann.engine.setNetwork(true);
  await pass();
  assert.deepEqual(ben.states(), ["the receipt: certified", "did you get it?: certified"]);
  assert.deepEqual([second.rows().map(({ key }) => key), second.summary().unsentPost], [keys, undefined]);
  assert.equal(await (await done(ben.endpoint.download(ben.rows()[0].files[0]))).text(), "%PDF a.pdf");
  assert.equal(bucket.uploads.length, 1);
});

test("a conversation whose first post is in the outbox is listed", async () => {
  const { ann } = await twoMembers({ hasStarted: false });
  ann.engine.setNetwork(false);
  await ann.send("hello");
  assert.equal((await ann.reload()).summary().last.text, "hello");
});

test("a send that the engine takes at once resolves with the post's hash, and costs one more write", async (t) => {
  const { ann } = await twoMembers();
  const { mock } = t.mock.method(ann.process, "call");
  const { hash } = await ann.send("yes");
  assert.equal(hash, ann.rows()[0].entry.hash);
  const operations = mock.calls.map(({ arguments: [operation] }) => operation);
  const before = operations.slice(0, operations.indexOf("sendFromOutbox"));
  assert.equal(before.filter((operation) => operation === "writeValue").length, 1);
});

test("a send to an unknown agent fails, and leaves nothing behind", async () => {
  const { ann, openTab, done } = await twoMembers();
  const tab = openTab(ann.engine, { address: "agent:nobody" });
  await assert.rejects(tab.send("hello", { files: [pdf("a.pdf")] }), { code: "unknown-agent" });
  const burst = await done(Promise.allSettled(["a", "b"].map((text) => tab.view.send(text))));
  assert.deepEqual(
    burst.map(({ reason }) => reason.code),
    ["unknown-agent", "unknown-agent"],
  );
  assert.deepEqual([storedEntries(ann), await ann.engine.disk.digests()], [[], []]);
});

test("a burst that exceeds the engine's limit on unfinished posts waits, and leaves no gap", async () => {
  const { world, ann, ben, pass, done } = await twoMembers();
  const texts = Array.from({ length: world.limits.unfinishedPosts + 5 }, (_, index) => String(index));
  ben.engine.setNetwork(false);
  await done(Promise.all(texts.map((text) => ann.view.send(text))));
  ben.engine.setNetwork(true);
  await pass(10 * MINUTE);
  assert.deepEqual(
    ben.engine
      .storedAt("agent:ann")
      .history.slice(2)
      .map(({ content }) => content[0].text),
    texts,
  );
});

for (const [cause, code, status] of [
  ["a quota", "resource-exhausted", { code: "resource-exhausted", isFromServer: true }],
  ["a fault in the deployment", "unavailable", { code: "internal", isFromServer: true }],
  ["a proxy", "network-unavailable", { code: "permission-denied", isFromServer: false }],
  ["the app's `authenticate`", "credential-failed", { code: "unauthenticated", awaitsCredential: true }],
])
  test(`a row gives the reason while ${cause} refuses its publish`, async (t) => {
    const { ann, pass } = await twoMembers();
    const side = ann.engine.storedAt("agent:ben");
    t.mock.method(side, "syncSoon", () => undefined);
    await ann.send("I cancel my order");
    ann.engine.refusals.onEnd({}, new CallFailure({ ...status, message: "orders are closed" }));
    await pass();
    assert.partialDeepStrictEqual(ann.rows(), [{ status: "waiting", errorCode: code }]);
    assert.match(ann.rows()[0].error, /orders are closed/);
    assert.equal(ann.summary().postNeedingAuthor.errorCode, code);
    ann.engine.setNetwork(false);
    await pass();
    assert.equal(ann.rows()[0].error, undefined, "being offline explains itself");
  });

test("a row gives the limit that its publish waits for, until that publish has ended", async (t) => {
  const { ann, pass } = await twoMembers();
  t.mock.method(ann.engine.storedAt("agent:ben"), "syncSoon", () => undefined);
  await ann.send("again");
  const { refusals } = ann.engine;
  const limited = {};
  refusals.onLimit(limited, "publishes");
  refusals.onEnd({});
  await pass();
  assert.match(ann.rows()[0].error, /limit on publishes/);
  refusals.onEnd(limited);
  await pass();
  assert.equal(ann.rows()[0].error, undefined);
});

test("a text does not overtake a post whose file is still being uploaded", async () => {
  const { world, ann, ben, bucket, pass } = await twoMembers();
  bucket.onUpload = () => world.time.sleep(MINUTE);
  void ann.view.send("I offer 500", { files: [pdf("a.pdf")] });
  await ann.send("I withdraw my offer");
  assert.deepEqual(ann.states(), ["I offer 500: uploading", "I withdraw my offer: queued"]);
  await pass(2 * MINUTE);
  assert.deepEqual(ben.states(), ["I offer 500: certified", "I withdraw my offer: certified"]);
});

/** Returns Ann's tab with a post whose upload has been refused, and a text behind it. */
async function refusedUpload(options) {
  const members = await twoMembers(options);
  members.bucket.onUpload = () => fail("too-large");
  await members.ann.send("the plan", { files: [pdf("a.pdf")] });
  await members.ann.send("agreed?");
  return members;
}

test("a refused post is never skipped, even after a reload, and the next row says that it waits", async () => {
  const { ann, ben, bucket, pass } = await refusedUpload();
  const next = await ann.reload();
  await pass(600 * MINUTE);
  assert.partialDeepStrictEqual(next.rows(), [
    { status: "failed", errorCode: "too-large", outbox: { state: "refused" } },
    { status: "waiting", errorCode: "delivery-pending", outbox: { state: "queued" } },
  ]);
  assert.deepEqual([ben.rows(), bucket.uploads.length], [[], 1]);
});

test("a refused post stops only its own conversation", async () => {
  const { world, ann, openTab, done } = await refusedUpload();
  const shop = openTab(ann.engine, world.shop.engine);
  assert.notEqual((await shop.send("one coffee")).hash, undefined);
  await assert.rejects(done(shop.view.removeUnsent(ann.rows()[0])), { code: "not-found" });
});

test("retrying a refused post sends it and the later ones in order", async () => {
  const { ann, ben, bucket, done } = await refusedUpload();
  bucket.onUpload = () => undefined;
  const [row] = ann.rows();
  await done(ann.view.retryUnsent(row));
  assert.deepEqual(ben.states(), ["the plan: certified", "agreed?: certified"]);
  await assert.rejects(done(ann.view.retryUnsent(row)), { code: "not-found" });
  await assert.rejects(done(ann.view.removeUnsent(row)), { code: "not-found" });
});

test("removing a refused post deletes its file, and releases the later ones", async () => {
  const { ann, ben, done } = await refusedUpload();
  await done(ann.view.removeUnsent(ann.rows()[0]));
  assert.deepEqual([ben.states(), await ann.engine.disk.digests()], [["agreed?: certified"], []]);
});

test("editing a refused post brings back its text and its file, and a reload keeps the text", async () => {
  const { ann, done } = await refusedUpload();
  const store = await done(draftIn(ann));
  store.edit({ text: "one more thing" }, []);
  await done(store.takeBack(ann.rows()[0]));
  const { text, files } = store.get();
  assert.deepEqual([text, files[0].name, await files[0].text()], ["the plan\none more thing", "a.pdf", "%PDF a.pdf"]);
  assert.equal((await done(draftIn(await ann.reload()))).get().text, text);
});

test("a call that a tab repeats to the next store owner neither adds a post again nor fails to remove it", async (t) => {
  const { ann, bucket, done } = await twoMembers();
  const { mock } = t.mock.method(ann.process, "call");
  const repeat = (name) => done(ann.process.call(...mock.calls.find((call) => call.arguments[0] === name).arguments));
  await ann.send("sent", { files: [pdf("a.pdf")] });
  bucket.onUpload = () => fail("too-large");
  assert.deepEqual([await repeat("addUnsent"), storedEntries(ann)], [{ hash: ann.rows()[0].hash }, []]);
  await ann.send("refused", { files: [pdf("b.pdf")] });
  await done(ann.view.removeUnsent(ann.rows()[1]));
  await repeat("removeUnsent");
  assert.deepEqual(ann.states(), ["sent: certified"]);
});

test("the entry of a certified post, which a crash has left behind, is deleted instead of being sent", async () => {
  const { ann, bucket, done } = await twoMembers();
  ann.engine.setNetwork(false);
  await ann.send("sent", { files: [pdf("a.pdf")] });
  const [key] = storedEntries(ann);
  const entry = ann.engine.database.peek(key);
  await done(ann.engine.setNetwork(true));
  await done(ann.endpoint.values.put(key, entry));
  assert.deepEqual([storedEntries(await ann.reload()), bucket.uploads.length], [[], 1]);
});

test("removing a post that the engine is still taking holds up no other conversation", async (t) => {
  const { world, ann, openTab } = await twoMembers();
  t.mock.method(ann.engine, "whenReady").mock.mockImplementationOnce(() => new Promise(() => undefined));
  await ann.send("stalled");
  void ann.view.removeUnsent(ann.rows()[0]);
  assert.notEqual((await openTab(ann.engine, world.shop.engine).send("one coffee")).hash, undefined);
});

test("a file that cannot be read for a while is uploaded later", async (t) => {
  const { ann, pass } = await twoMembers();
  ann.engine.setNetwork(false);
  await ann.send("the plan", { files: [pdf("a.pdf")] });
  const { mock } = t.mock.method(ann.engine.disk.files, "transact", async () => fail("closed"));
  ann.engine.setNetwork(true);
  await pass();
  assert.equal(ann.rows()[0].errorCode, "store-unavailable");
  mock.restore();
  await pass(MINUTE);
  assert.deepEqual(ann.states(), ["the plan: certified"]);
});

test("a row in the outbox cannot be replied to, because it has no hash", async () => {
  const { ann } = await refusedUpload();
  await assert.rejects(ann.send("see above", { replyTo: ann.rows()[0] }), { code: "invalid-options" });
});

test("an upload that keeps failing while online is refused after three attempts", async () => {
  const { ann, bucket, pass } = await twoMembers();
  bucket.onUpload = () => fail("network-unavailable", true);
  await ann.send("refused", { files: [pdf("a.pdf")] });
  await pass(600 * MINUTE);
  assert.deepEqual([ann.states(), bucket.uploads.length], [["refused: refused"], 3]);
});

test("an upload that fails before the endpoint has noticed that it is offline is sent later", async () => {
  const { ann, bucket, pass } = await twoMembers();
  bucket.onUpload = () => fail("network-unavailable", true);
  await ann.send("late", { files: [pdf("a.pdf")] });
  await pass(MINUTE);
  ann.engine.setNetwork(false);
  await pass(60 * MINUTE);
  bucket.onUpload = () => undefined;
  ann.engine.setNetwork(true);
  await pass();
  assert.deepEqual(ann.states(), ["late: certified"]);
});

test("a used-up upload budget is waited for, and the row says so", async () => {
  const { ann, bucket, pass, done } = await twoMembers();
  bucket.authorize = () => fail("resource-exhausted", true);
  const store = await done(draftIn(ann));
  store.edit({ text: "the plan", files: [pdf("a.pdf")] }, []);
  store.submit(ann.view.send, []);
  await pass(600 * MINUTE);
  assert.partialDeepStrictEqual(ann.rows(), [{ status: "waiting", errorCode: "resource-exhausted" }]);
  bucket.authorize = () => ({});
  await pass(60 * MINUTE);
  assert.deepEqual([ann.states(), bucket.uploads.length], [["the plan: certified"], 1]);
});

test("a service worker uploads nothing, and leaves the post to the next page", async () => {
  const { ann, bucket, pass } = await twoMembers();
  ann.engine.setNetwork(false);
  await ann.send("the plan", { files: [pdf("a.pdf")] });
  ann.engine.setNetwork(true);
  const worker = await ann.reload({ place: "service-worker" });
  await pass(60 * MINUTE);
  assert.deepEqual([worker.states(), bucket.uploads], [["the plan: queued"], []]);
  assert.deepEqual((await worker.reload()).states(), ["the plan: certified"]);
});

test("if the storage is full, the post goes back into the field with the reason", async () => {
  const { ann, done } = await twoMembers();
  const store = await done(draftIn(ann));
  const files = [pdf("a.pdf")];
  ann.engine.disk.isFull = true;
  store.edit({ text: "the plan", files }, []);
  await done(store.submit(ann.view.send, []));
  const { text, failure } = store.get();
  assert.deepEqual(
    [text, store.get().files, failure.error.code, ann.rows()],
    ["the plan", files, "quota-exceeded", []],
  );
});

test("a conversation's outbox is bounded", async () => {
  const { ann, done } = await twoMembers({ hasStarted: false });
  ann.engine.setNetwork(false);
  const entries = Array.from({ length: ENTRIES_MAX }, (_, order) => {
    const entry = { postId: `id${order}`, address: "agent:ben", order, content: "[]", uploads: [] };
    const json = JSON.stringify({ ...entry, state: { kind: "queued" } });
    return ["local", ["note", OUTBOX_PREFIX + entry.postId], Buffer.from(json)];
  });
  await done(ann.engine.database.transact(true, [], [], () => entries));
  await assert.rejects((await ann.reload()).send("one more"), { code: "certification-unavailable", retryable: true });
});

test("`settled` reports a post that cannot leave the outbox, until it is removed", async () => {
  const { ann, done } = await refusedUpload();
  await done(ann.internals.client.call("flushOutbox", [true]));
  for (let calls = 0; calls < 2; calls++)
    await assert.rejects(done(throwIfNewlyUnsent(ann.internals)), { code: "delivery-pending", message: /outbox/ });
  await done(ann.view.removeUnsent(ann.rows()[0]));
  await done(throwIfNewlyUnsent(ann.internals));
});

test("retireDevice() waits for an upload, and warns once about a refused post", async () => {
  const { world, ann, bucket, pass, done } = await twoMembers({ user: "user:ann" });
  bucket.onUpload = () => world.time.sleep(MINUTE).then(() => fail("too-large"));
  await ann.send("the plan", { files: [pdf("a.pdf")] });
  await assert.rejects(done(retireDevice(ann.endpoint)), { code: "delivery-pending", retryable: true });
  await pass(MINUTE);
  await assert.rejects(done(retireDevice(ann.endpoint)), { code: "delivery-pending", retryable: false });
  await done(retireDevice(ann.endpoint));
  assert.ok(world.registry.isRetired(ann.engine.address));
});

test("an agent is not moved while its outbox has files, which a transfer file cannot carry", async () => {
  const { ann, done } = await refusedUpload();
  const moving = transferAgentOut({}, {}, ann.internals.client, "a long enough passphrase");
  await assert.rejects(done(moving), { code: "delivery-pending" });
});

test("forgetting a conversation deletes its unsent posts and their files", async () => {
  const { ann, done } = await refusedUpload();
  await done(ann.endpoint.forget("agent:ben"));
  assert.deepEqual([storedEntries(ann), await ann.engine.disk.digests()], [[], []]);
});

test("the posts that 0.9.0's chat had saved become rows that can be edited, in their order", async () => {
  const { ann, ben, done } = await twoMembers();
  const reachedUpTo = { position: -1, hash: null };
  const saved = [
    { text: "the receipt", reachedUpTo, fileNames: ["a.jpg"], lock: "conclave unsent f1" },
    { text: "did you get it?", reachedUpTo, fileNames: [], lock: "conclave unsent a2" },
  ];
  const [migration] = VALUE_MIGRATIONS;
  for (const key of ["settled", "sign-out"]) assert.deepEqual(migration.writesFor(migration.prefix + key, ["id"]), []);
  const [deletion, ...entries] = migration.writesFor("conversations/unsent/agent:ben", saved);
  assert.deepEqual(deletion, ["conversations/unsent/agent:ben", undefined]);
  for (const [key, value] of entries) await done(ann.endpoint.values.put(key, value));
  const next = await ann.reload();
  assert.deepEqual(next.states(), ["the receipt: interrupted", "did you get it?: interrupted"]);
  assert.deepEqual(next.rows()[0].outbox.fileNames, ["a.jpg"]);
  await assert.rejects(done(next.view.retryUnsent(next.rows()[0])), { code: "not-found" });
  const store = await done(draftIn(next));
  await done(store.takeBack(next.rows()[0]));
  assert.deepEqual([store.get().savedDraft, ben.rows()], [{ text: "the receipt", reachedUpTo }, []]);
});
