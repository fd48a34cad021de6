// @ts-nocheck
// Tests what a view and the chat's draft do with a post's files: removing the location from pictures, and waiting for
// the network. It uses the `World` of the year-long simulation, with a fake `Endpoint.attach`.

import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import { test } from "node:test";
import { conversation } from "../../web-client/ts/app.ts";
import { DraftStore } from "../../web-client/ts/react/chat/composer/draft_store.ts";
import { FILE_BYTES_MAX } from "../../web-client/ts/rules/content/field_validators.ts";
import { UNSENT_PREFIX } from "../../web-client/ts/rules/conversation_keys.ts";
import { ConclaveError } from "../../web-client/ts/rules/errors.ts";
import { hasPosition, LOCATED, UNCLEANABLE, VIDEO } from "../support/located_pictures.mjs";
import { PICTURES } from "../support/pictures.mjs";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine } from "../support/year/engine.mjs";
import { createIdentity, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { MINUTE } from "../support/year/scheduler.mjs";
import { World } from "../support/year/world.mjs";
import { internalsOf } from "../../web-client/ts/endpoint/internals.ts";

const networkError = () => new ConclaveError("network-unavailable", "no network", { retryable: true });
const document = (name) => new File(["%PDF"], name);
const photo = () => new File([LOCATED.jpeg], "photo.jpg", { type: "image/jpeg" });
const video = () => new File([VIDEO], "clip.mov");

/** Sets up Ann's view of a conversation with one post. `uploads` lists the files that have been uploaded. */
async function annsView() {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  const ben = new Process(new Engine(world, createIdentity("ben"))).endpoint;
  const engine = new Engine(world, createIdentity("ann"));
  const process = new Process(engine);
  const { endpoint } = process;
  const view = conversation(endpoint, ben.address);
  view.subscribe(() => undefined);
  const uploads = [];
  const server = { attempts: 0, beforeUpload: () => undefined };
  endpoint.attach = async (file, options) => {
    server.attempts++;
    if (!engine.reachesDeployment) throw networkError();
    await server.beforeUpload(file, options);
    uploads.push(file);
    return { type: "data", value: { file: file.name } };
  };
  /** Advances simulated time until `isDone` holds. Reading a file and taking a Web Lock need the real event loop. */
  async function passUntil(isDone, stepMs = 1) {
    for (let steps = 0; !isDone(); steps++) {
      assert.ok(steps < 20_000, "the condition never held");
      await world.pass(stepMs);
      await new Promise(setImmediate);
    }
  }
  /** Starts a send. The result's `outcome` becomes "stored" or the error's code. */
  function start(text, options) {
    const sending = { outcome: undefined };
    view.send(text, options).then(
      () => (sending.outcome = "stored"),
      (error) => Object.assign(sending, { error, outcome: error instanceof ConclaveError ? error.code : error.name }),
    );
    return sending;
  }
  async function send(text, options) {
    const sending = start(text, options);
    await passUntil(() => sending.outcome);
    await world.pass(SOON_MS);
    return sending;
  }
  /** Starts a send with one file, and waits for its first upload attempt. */
  async function attempt(text, options) {
    const { attempts } = server;
    const sending = start(text, { files: [document(text)], ...options });
    await passUntil(() => server.attempts > attempts);
    await world.pass(1);
    return sending;
  }
  await send("hello");
  const texts = () =>
    view
      .get()
      .rows.map(({ content }) => content[0].text)
      .slice(1);
  return { world, engine, process, endpoint, view, uploads, server, passUntil, start, send, attempt, texts };
}

const bytesOf = async (file) => Buffer.from(await file.arrayBuffer());
const positionsIn = (files) => Promise.all(files.map(async (file) => hasPosition(await bytesOf(file))));

// These two tests must run first, because the code that cleans pictures is loaded once per process.
test("a photo is not sent if the code that cleans it cannot be loaded, even with `remove-if-possible`", async (t) => {
  const { server, start, passUntil } = await annsView();
  let imports = 0;
  const hooks = registerHooks({
    resolve(specifier, context, next) {
      if (!specifier.endsWith("/remove_location.js")) return next(specifier, context);
      imports++;
      throw new Error("not found");
    },
  });
  t.after(() => hooks.deregister());
  const sending = start("", { files: [photo()], location: "remove-if-possible" });
  await passUntil(() => sending.outcome, MINUTE);
  assert.deepEqual([sending.outcome, imports, server.attempts], ["module-unavailable", 3, 0]);
});

test("the first photo waits for the network, and is then sent without its location", async () => {
  const { world, engine, uploads, server, start, passUntil } = await annsView();
  engine.setNetwork(false);
  const sending = start("", { files: [photo()] });
  await world.pass(60 * MINUTE);
  assert.deepEqual([sending.outcome, server.attempts], [undefined, 0]);
  engine.setNetwork(true);
  await passUntil(() => sending.outcome);
  assert.deepEqual([sending.outcome, await positionsIn(uploads)], ["stored", [false]]);
});

test("a view removes the location from pictures, whatever their names and types, which it keeps", async () => {
  const { uploads, send } = await annsView();
  const files = Object.entries(LOCATED).map(([name, bytes]) => new File([bytes], name, { type: "text/plain" }));
  await send("", { files });
  assert.deepEqual(await positionsIn(uploads), Array(5).fill(false));
  const labels = ({ name, type }) => [name, type];
  assert.deepEqual(uploads.map(labels), files.map(labels));
});

test("a document, a picture without a location and an oversized file reach `attach` unchanged", async () => {
  const { uploads, send } = await annsView();
  const huge = new File([VIDEO, new Uint8Array(FILE_BYTES_MAX)], "huge.mov");
  const files = [document("a.jpg"), new File([PICTURES.png], "b.png"), huge];
  await send("", { files });
  assert.ok(files.every((file, index) => uploads[index] === file));
});

test("a video or a picture that cannot be cleaned is sent only if the caller says so", async () => {
  const { uploads, send, texts } = await annsView();
  const damaged = new File([LOCATED.jpeg.subarray(0, 40)], "cut.jpg");
  const files = [photo(), video(), new File([UNCLEANABLE], "scan.tif"), damaged];
  const { outcome, error } = await send("look", { files });
  assert.deepEqual([outcome, uploads, texts()], ["location-not-removed", [], []]);
  assert.deepEqual(
    error.cause.map(({ name }) => name),
    ["clip.mov", "scan.tif", "cut.jpg"],
  );
  await send("look", { files, location: "remove-if-possible" });
  assert.deepEqual(
    uploads.map((file, index) => file === files[index]),
    [false, true, true, true],
  );
  assert.deepEqual(await positionsIn([uploads[0]]), [false]);
});

test('`location: "keep"` sends every file unchanged, and an unknown choice is rejected', async () => {
  const { uploads, send } = await annsView();
  const files = [photo(), video()];
  assert.equal((await send("", { files, location: true })).outcome, "invalid-options");
  await send("", { files, location: "keep" });
  assert.deepEqual(
    uploads.map((file) => files.indexOf(file)),
    [0, 1],
  );
});

test("a text does not overtake a post whose file is still being uploaded", async () => {
  const { world, endpoint, server, attempt, start, texts } = await annsView();
  server.beforeUpload = () => internalsOf(endpoint).clock.sleepOrThrow(16_000);
  await attempt("I offer 500");
  start("I withdraw my offer");
  await world.pass(MINUTE);
  assert.deepEqual(texts(), ["I offer 500", "I withdraw my offer"]);
});

test("a text that waits behind an upload is sent if that is cancelled, and fails if the network gives out", async () => {
  const { world, server, attempt, start } = await annsView();
  server.beforeUpload = () => Promise.reject(networkError());
  const cancel = new AbortController();
  const sends = [await attempt("a", { signal: cancel.signal }), start("b"), await attempt("c"), start("d")];
  cancel.abort();
  await world.pass(2 * MINUTE);
  assert.deepEqual(
    sends.map(({ outcome }) => outcome),
    ["AbortError", "stored", "network-unavailable", "network-unavailable"],
  );
});

test("posts with files that are sent offline are stored once each and in order when the network returns", async () => {
  const { world, engine, endpoint, uploads, server, attempt, start, texts } = await annsView();
  engine.setNetwork(false);
  const waiting = [await attempt("slow"), start("no file"), await attempt("fast")];
  await world.pass(600 * MINUTE);
  assert.deepEqual([waiting.filter(({ outcome }) => outcome), server.attempts], [[], 2]);
  server.beforeUpload = ({ name }) => name === "slow" && internalsOf(endpoint).clock.sleepOrThrow(1_000);
  engine.setNetwork(true);
  await world.pass(MINUTE);
  assert.deepEqual(
    [uploads.map(({ name }) => name), texts()],
    [
      ["fast", "slow"],
      ["slow", "no file", "fast"],
    ],
  );
});

test("an upload that fails before the endpoint has noticed that it is offline is also retried", async () => {
  const { world, engine, server, attempt, texts } = await annsView();
  server.beforeUpload = () => Promise.reject(networkError());
  await attempt("late");
  await world.pass(1.5 * MINUTE);
  engine.setNetwork(false);
  await world.pass(60 * MINUTE);
  server.beforeUpload = () => undefined;
  engine.setNetwork(true);
  await world.pass(MINUTE);
  assert.deepEqual(texts(), ["late"]);
});

test("an upload that keeps failing while online is given up, and its progress never decreases", async () => {
  const { world, server, attempt } = await annsView();
  const reports = [];
  server.beforeUpload = (_, { onProgress }) => {
    for (const bytes of [1, 2]) onProgress({ bytes, total: 4 });
    throw networkError();
  };
  const sending = await attempt("refused", { onProgress: ({ bytes }) => reports.push(bytes) });
  await world.pass(2 * MINUTE);
  assert.deepEqual([sending.outcome, server.attempts, reports], ["network-unavailable", 3, [1, 2, 2, 2]]);
});

test("if one file is rejected, the send fails at once and the others are not retried", async () => {
  const { world, server, send } = await annsView();
  server.beforeUpload = ({ name }) =>
    Promise.reject(name === "a" ? networkError() : new ConclaveError("too-large", ""));
  const { outcome } = await send("", { files: [document("a"), document("b")] });
  await world.pass(2 * MINUTE);
  assert.deepEqual([outcome, server.attempts], ["too-large", 2]);
});

test("a send that waits for the network ends when it is cancelled or its endpoint closes", async () => {
  const { world, engine, process, attempt } = await annsView();
  engine.setNetwork(false);
  const cancel = new AbortController();
  const cancelled = await attempt("a", { signal: cancel.signal });
  const closed = await attempt("b");
  cancel.abort();
  await world.pass(SOON_MS);
  assert.deepEqual([cancelled.outcome, closed.outcome], ["AbortError", undefined]);
  void process.close();
  await world.pass(SOON_MS);
  assert.equal(closed.outcome, "closed");
});

test("the chat's choice to keep the location applies only to the files for which it was made", async () => {
  const { view, endpoint, uploads, passUntil } = await annsView();
  globalThis.addEventListener = globalThis.removeEventListener = () => undefined;
  const store = new DraftStore(view.address, () => true);
  store.syncWith(endpoint);
  async function sendAfter(...edits) {
    for (const edit of edits) store.edit(edit, []);
    store.submit(view.send, []);
    await passUntil(() => store.get().isEmpty);
    return positionsIn(uploads.splice(0));
  }
  const files = [photo(), photo()];
  assert.deepEqual(await sendAfter({ files }, { location: "keep" }, { files: files.slice(1) }), [true]);
  assert.deepEqual(await sendAfter({ files }), [false, false]);
  assert.deepEqual(await sendAfter({ files: files.slice(1) }, { location: "keep" }, { files }), [false, false]);
});

test("posts that were waiting when their endpoint closed are reported by the next chat in the same page", async () => {
  const { world, engine, process, endpoint, view, server, passUntil } = await annsView();
  globalThis.addEventListener = globalThis.removeEventListener = () => undefined;
  const first = new DraftStore(view.address, () => true);
  first.syncWith(endpoint);
  engine.setNetwork(false);
  first.edit({ text: "the receipt", files: [document("a.pdf")] }, []);
  first.submit(view.send, []);
  first.edit({ text: "did you get it?" }, []);
  first.submit(view.send, []);
  await passUntil(() => server.attempts > 0);
  await settle();
  // A page that is discarded cannot react to the failure of its sends.
  const [backups] = await Promise.all([endpoint.values.get(UNSENT_PREFIX + view.address), world.pass(SOON_MS)]);
  assert.equal(backups.length, 2);
  await process.close();
  await settle();

  // The app has unmounted its provider and mounted a new one, so `first` is unreachable.
  const reopened = new Process(engine);
  const second = new DraftStore(view.address, () => true);
  second.syncWith(reopened.endpoint);
  await settle();
  const unsent = (store) => store.get().unsent.map(({ text, state }) => [text, state.kind]);
  const interrupted = ["the receipt", "did you get it?"].map((text) => [text, "interrupted"]);
  assert.deepEqual(unsent(second), interrupted);

  // A draft that survives its endpoint does not list its own post again.
  await reopened.close();
  await settle();
  const last = new Process(engine);
  second.syncWith(last.endpoint);
  await settle();
  assert.deepEqual(unsent(second), interrupted);
  // Release the record's lock, whose seeded name the next test uses too.
  await last.close();
  await settle();

  /** Waits for the updates that are queued behind the backup's Web Lock. */
  async function settle() {
    let isDone = false;
    void navigator.locks.request(`conclave ${endpoint.address} ${UNSENT_PREFIX}${view.address}`, () => (isDone = true));
    await passUntil(() => isDone);
  }
});

/** Submits "Yes" in a chat whose send fails with `code`, and returns helpers to continue from there. */
async function failedPost(code) {
  const { engine, endpoint, view, passUntil } = await annsView();
  globalThis.addEventListener = globalThis.removeEventListener = () => undefined;
  const store = new DraftStore(view.address, () => true);
  store.syncWith(endpoint);
  store.edit({ text: "Yes" }, []);
  const failure = Promise.withResolvers();
  store.submit(() => failure.promise, []);

  async function settle(work) {
    let isDone = false;
    void work.then(() => (isDone = true));
    await passUntil(() => isDone);
  }
  const waitForBackup = () =>
    settle(navigator.locks.request(`conclave ${endpoint.address} ${UNSENT_PREFIX}${view.address}`, () => undefined));

  /** Closes the endpoint as an unmounting provider does, and returns the unsent posts of the next chat. */
  async function unsentInNextChat(whileClosing = () => undefined, inNextChat = () => undefined) {
    const closing = endpoint.close();
    whileClosing();
    await settle(closing);
    await waitForBackup();
    const next = new Process(engine);
    const nextStore = new DraftStore(view.address, () => true);
    nextStore.syncWith(next.endpoint);
    await waitForBackup();
    const unsent = nextStore.get().unsent.map(({ text, state }) => [text, state.kind]);
    inNextChat(nextStore);
    await waitForBackup();
    await settle(next.close());
    return unsent;
  }

  /** Gives the first chat a new endpoint, and returns the texts of its unsent posts. */
  async function unsentAfterReopening() {
    await waitForBackup();
    const reopened = new Process(engine);
    store.syncWith(reopened.endpoint);
    await waitForBackup();
    await settle(reopened.close());
    return store.get().unsent.map(({ text }) => text);
  }
  return {
    store,
    view,
    endpoint,
    passUntil,
    unsentInNextChat,
    unsentAfterReopening,
    fail: () => failure.reject(new ConclaveError(code, "no")),
  };
}

test("a post that fails while its provider is closing is listed by the next chat", async () => {
  const { fail, unsentInNextChat } = await failedPost("unauthenticated");
  assert.deepEqual(await unsentInNextChat(fail), [["Yes", "interrupted"]]);
});

test("a failed post that may have been sent is not listed by the next chat", async () => {
  const { fail, unsentInNextChat } = await failedPost("delivery-pending");
  assert.deepEqual(await unsentInNextChat(fail), []);
});

test("a failed post is not listed by the next chat once a retry has stored it", async () => {
  const { store, view, fail, passUntil, unsentInNextChat } = await failedPost("unauthenticated");
  fail();
  await passUntil(() => store.get().hasFailed);
  store.retry(store.get().unsent[0].id, view.send);
  await passUntil(() => store.get().isEmpty);
  assert.deepEqual(await unsentInNextChat(), []);
});

test("a chat that reopens no longer lists a failed post that another chat has taken over", async () => {
  const { fail, unsentInNextChat, unsentAfterReopening } = await failedPost("unauthenticated");
  await unsentInNextChat(fail, (next) => next.restoreUnsentToDraft(next.get().unsent[0].id));
  assert.deepEqual(await unsentAfterReopening(), []);
});

test("a chat that reopens still lists a failed post whose backup could not be written", async (t) => {
  const { endpoint, fail, unsentInNextChat, unsentAfterReopening } = await failedPost("unauthenticated");
  t.mock.method(endpoint.values, "put", () => Promise.reject(new Error("no disk")));
  assert.deepEqual(await unsentInNextChat(fail), []);
  assert.deepEqual(await unsentAfterReopening(), ["Yes"]);
});

test("a failed post that is edited before its backup starts is not listed by the next chat", async () => {
  const { store, fail, unsentInNextChat } = await failedPost("unauthenticated");
  const stop = store.subscribe(() => {
    if (!store.get().hasFailed) return;
    stop();
    queueMicrotask(() => store.restoreUnsentToDraft(store.get().unsent[0].id));
  });
  assert.deepEqual(await unsentInNextChat(fail), []);
});

test("a voice note is sent without a question, although its container could hold a video", async () => {
  const { uploads, send } = await annsView();
  const webm = Buffer.from("1a45dfa3", "hex");
  const mp4 = Buffer.from("\0\0\0\x14ftypiso5\0\0\0\x01iso5", "latin1");
  const notes = [
    new File([webm], "note", { type: "audio/webm;codecs=opus" }),
    new File([mp4], "note", { type: "audio/mp4" }),
  ];
  const mislabelled = new File([LOCATED.jpeg], "note", { type: "audio/mp4" });
  assert.equal((await send("", { files: [...notes, mislabelled] })).outcome, "stored");
  assert.deepEqual([uploads.slice(0, 2), await positionsIn([uploads[2]])], [notes, [false]]);
  assert.equal(
    (await send("", { files: [new File([webm], "note", { type: "video/webm" })] })).outcome,
    "location-not-removed",
  );
});
