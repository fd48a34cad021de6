// Tests sends that resolve as soon as the post is stored locally, over a network link that can be paused or cut. Two
// endpoints with the same name simulate two tabs that share a store.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { conversation } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Deployment } from "../support/deployment.mjs";
import { texts } from "../support/machine.mjs";
import { Relay } from "../support/relay.mjs";
import { until } from "../support/until.mjs";

const STORED = { until: "stored" };

let deployment;
before(async () => (deployment = await Deployment.start({ shards: 1 })));
after(() => deployment?.stop());

async function open(context, name, { url } = deployment) {
  const endpoint = await Endpoint.open({ url, name, store: ":memory:" });
  context.after(endpoint.close);
  return endpoint;
}

async function startLink(context) {
  const link = await Relay.start(deployment.url);
  link.tripMs = 50;
  context.after(() => link.stop());
  return link;
}

test("a post is stored offline right after opening, and is sent after the endpoint reopens", async (context) => {
  const link = await startLink(context);
  const bob = await open(context, "bob");
  const first = await open(context, "alice", link);
  await bob.send(first.address, "hello");
  await first.close();

  const release = link.hold();
  const offline = await open(context, "alice", link);
  const posts = [
    await offline.send(bob.address, "one", STORED),
    await offline.sendOnce(bob.address, "key", "two", STORED),
  ];
  assert.deepEqual(await offline.sendOnce(bob.address, "key", "two", STORED), posts[1]);
  await assert.rejects(offline.sendOnce(bob.address, "key", "other", STORED), { code: "idempotency-conflict" });
  await assert.rejects(offline.send(bob.address, "three", { until: "sent" }), { code: "invalid-options" });
  await offline.close();

  release();
  const online = await open(context, "alice", link);
  assert.deepEqual(await online.sendOnce(bob.address, "key", "two"), posts[1]);
  assert.deepEqual(await online.sendOnce(bob.address, "key", "two", STORED), posts[1]);
  const { entries } = await online.history(bob.address, { after: 1 });
  assert.deepEqual(
    entries.map(({ postId, hash }) => ({ postId, hash })),
    posts,
  );
});

test("a tab stores its posts exactly once and in order while it takes over the store", async (context) => {
  const link = await startLink(context);
  const dave = await open(context, "dave");
  const owner = await open(context, "carol", link);
  const tab = await open(context, "carol", link);
  await dave.send(owner.address, "hello");
  const release = link.hold();
  await tab.send(dave.address, "one", STORED);
  await owner.close();
  // No tab owns the store at this point, so these sends wait until this tab has opened the store itself.
  await Promise.all(["two", "three"].map((text) => tab.send(dave.address, text, STORED)));
  assert.equal(tab.state.role, "owner");
  release();
  await tab.send(dave.address, "four");
  assert.deepEqual(await texts(tab, dave.address), ["hello", "one", "two", "three", "four"]);
});

test("a conversation's first post fails while offline, and nothing is stored", async (context) => {
  const link = await startLink(context);
  const frank = await open(context, "frank");
  const erin = await open(context, "erin", link);
  link.stop();
  await assert.rejects(erin.sendOnce(frank.address, "key", "hello", STORED), {
    code: "network-unavailable",
    retryable: true,
  });
  assert.deepEqual([await erin.findSent(frank.address, "key"), await erin.conversations()], [undefined, []]);
});

const lines = async (opened) => (await opened.load()).rows.map(({ text, status }) => `${text} ${status}`);

test("a view's send() resolves and adds a row immediately while the network is stalled", async (context) => {
  const link = await startLink(context);
  const iris = await open(context, "iris");
  const hank = await open(context, "hank", link);
  await iris.send(hank.address, "hello");
  await until("the first post", async () => (await texts(hank, iris.address)).length === 1);
  const writer = conversation(hank, iris.address);
  const release = link.hold();
  await Promise.all([writer.send("one"), writer.send("two")]);
  assert.deepEqual(await lines(writer), ["hello certified", "one waiting", "two waiting"]);
  release();
  await until("both posts", async () => (await texts(iris, hank.address)).join() === "hello,one,two");
});

test("`settled` waits for a view's post that is still waiting for its timestamp", async (context) => {
  const mia = await open(context, "mia");
  const leo = await open(context, "leo");
  await leo.send(mia.address, "hello");
  await leo.settled({ quietMs: 0 });
  const time = Promise.withResolvers();
  context.mock.method(leo, "checkedNow", () => time.promise);
  const order = [];
  const sent = conversation(leo, mia.address)
    .send("goodbye")
    .then(() => order.push("stored"));
  const settled = leo.settled({ quietMs: 0 }).then(() => order.push("settled"));
  // Wait for one round trip, by which time `settled` would have resolved if it ignored the pending post.
  await leo.isRegistered("agent:nobody");
  time.resolve(leo.now());
  await Promise.all([sent, settled]);
  assert.deepEqual(order, ["stored", "settled"]);
});
