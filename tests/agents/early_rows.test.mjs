// Tests what a user's views show before the store's integrity check has finished, and how they are completed
// afterwards. tests/browser/early_rows.test.mjs covers the worker and a damaged store.

import assert from "node:assert/strict";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { conversation, conversations, listDevices, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

let deployment;
const folder = temporaryFolder();
const opened = [];
before(async () => (deployment = await Deployment.start({ shards: 1, variables: WITH_USERS })));
afterEach(async () => {
  for (const endpoint of opened.splice(0)) await endpoint.close();
});
after(async () => {
  await deployment?.stop();
  folder.remove();
});

const storeOf = (owner) => ({ url: deployment.url, store: path.join(folder.path, `${owner}.db`) });
const program = (name) => ({ ...storeOf(name), name, credential: PROGRAM_KEY });
const device = async (user) => ({ ...storeOf(user), credential: await loginToken(user) });

async function open(options) {
  opened.push(await Endpoint.open(options));
  return opened.at(-1);
}

/**
 * Starts opening an endpoint and resolves as soon as it is readable, before its store has been checked. The check
 * yields to early reads for a limited time, so freezing the clock pauses it until `release` is called.
 */
async function openEarly(t, options) {
  const now = performance.now();
  const { mock } = t.mock.method(performance, "now", () => now);
  const readable = Promise.withResolvers();
  const opening = open({ ...options, onReadable: readable.resolve });
  const endpoint = await Promise.race([readable.promise, opening.then(() => assert.fail("nothing was readable"))]);
  return { endpoint, release: () => (mock.restore(), opening) };
}

/**
 * Subscribes to `live`, and returns a function that waits until `describe` returns the expected value for a loaded
 * snapshot.
 */
function follow(t, live, describe) {
  t.after(live.subscribe(() => undefined));
  const shown = () => JSON.stringify(live.get().isLoading ? "loading" : describe(live.get()));
  return (expected) => until(JSON.stringify(expected), () => shown() === JSON.stringify(expected));
}

const linesOf = ({ conversations }) => conversations.map(({ members, unread }) => `${members} ${unread}`).sort();

test("views show only certified posts until the store is verified, and an early `markRead()` is kept", async (t) => {
  const [ann, ben, cem] = await Promise.all(["ann", "ben", "cem"].map(async (user) => open(await device(user))));
  const stranger = await open(program("stranger"));
  for (const other of [ben, cem]) await ann.send(other.address, "hello");
  await ben.send(ann.address, "not read yet");
  await stranger.send(ann.address, "buy now");
  await follow(t, conversations(ann), linesOf)(["agent:stranger 1", "user:ben 1", "user:cem 0"]);
  await retireDevice(cem);
  await listDevices(ann, "user:cem", { maxAgeMs: 0 });
  await ben.close();
  await ann.send(ben.address, "not certified", { until: "stored" });
  await ann.close();

  const { endpoint, release } = await openEarly(t, await device("ann"));
  const view = conversation(endpoint, ben.address);
  const listShows = follow(t, conversations(endpoint), linesOf);
  const viewShows = follow(t, view, ({ rows }) => rows.map(({ from, text }) => `${from}: ${text}`));
  const certified = ["user:ann: hello", "user:ben: not read yet"];
  await listShows(["user:ben 0"]);
  await viewShows(certified);
  const marked = view.markRead();
  await release();
  await marked;
  await listShows(["agent:stranger 1", "user:ben 0", "user:cem 0"]);
  await viewShows([...certified, "user:ann: not certified"]);
});

test("the conversation list keeps loading if it has nothing to show before the store check", async (t) => {
  const [dana, eve] = await Promise.all(["dana", "eve"].map(async (user) => open(await device(user))));
  // No view is opened, so the store never records which user the other device belongs to.
  await dana.send(eve.address, "hello");
  await dana.close();

  const { endpoint, release } = await openEarly(t, await device("dana"));
  const loaded = conversations(endpoint).load();
  // Give the list time to find that it has nothing to show. It needs fewer store reads than this loop makes.
  for (let read = 0; read < 10; read += 1) await endpoint.values.get("a key");
  await release();
  assert.deepEqual(linesOf(await loaded), ["user:eve 0"]);
});

test("a post sent before the store check is not stored if opening the endpoint then fails", async (t) => {
  const [shop, buyer] = await Promise.all(["shop", "buyer"].map((name) => open(program(name))));
  await shop.send(buyer.address, "hello");
  await shop.close();

  const { endpoint, release } = await openEarly(t, { ...program("shop"), credential: "a-key-that-was-revoked" });
  const rejections = [endpoint.send(buyer.address, "lost"), release()].map((call) =>
    assert.rejects(call, { code: "unauthenticated" }),
  );
  await Promise.all(rejections);
  const again = await open(program("shop"));
  const [{ posts, unfinished }] = await again.conversations();
  assert.deepEqual({ posts, unfinished }, { posts: 1, unfinished: 0 });
});
