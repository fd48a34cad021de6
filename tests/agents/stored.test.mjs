// Tests what resolves as soon as it is stored, over a link that can be held or cut. Two endpoints of one name are two
// tabs of one store.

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
before(async () => (deployment = await Deployment.start({ shards: 1, variables: { CONCLAVE_FILES_ENABLED: "true" } })));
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

test("a post is stored without the network right after a start, and is sent after the next one", async (context) => {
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

test("a tab stores its posts once and in order while the store's owner changes", async (context) => {
  const link = await startLink(context);
  const dave = await open(context, "dave");
  const owner = await open(context, "carol", link);
  const tab = await open(context, "carol", link);
  await dave.send(owner.address, "hello");
  const release = link.hold();
  await tab.send(dave.address, "one", STORED);
  await owner.close();
  // The tab has no owner yet, so these wait until it has opened the store itself.
  await Promise.all(["two", "three"].map((text) => tab.send(dave.address, text, STORED)));
  assert.equal(tab.state.role, "owner");
  release();
  await tab.send(dave.address, "four");
  assert.deepEqual(await texts(tab, dave.address), ["hello", "one", "two", "three", "four"]);
});

test("a first post fails without the network, and stores nothing", async (context) => {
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

test("a view's send resolves while the network is held, and the post has its row at once", async (context) => {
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

test("a text that is sent during an upload has its row at once, and survives a restart", async (context) => {
  const link = await startLink(context);
  const kate = await open(context, "kate");
  const first = await open(context, "jack", link);
  await first.send(kate.address, "hello");
  const writer = conversation(first, kate.address);
  const release = link.hold();
  const upload = new AbortController();
  const uploading = writer.send("the file", { files: [new File(["%PDF"], "order.pdf")], signal: upload.signal });
  await writer.send("the text");
  assert.deepEqual(await lines(writer), ["hello certified", "the text waiting"]);
  upload.abort();
  await assert.rejects(uploading, { name: "AbortError" });
  await first.close();

  release();
  const reader = conversation(await open(context, "jack", link), kate.address);
  await until("the text", async () => (await lines(reader)).join() === "hello certified,the text certified");
});

test("`settled` waits for a view's post that is still being dated", async (context) => {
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
  // By the end of this lookup, a `settled` that overlooks the post has resolved.
  await leo.isRegistered("agent:nobody");
  time.resolve(leo.now());
  await Promise.all([sent, settled]);
  assert.deepEqual(order, ["stored", "settled"]);
});
