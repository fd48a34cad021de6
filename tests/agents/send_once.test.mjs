// Tests `sendOnce` with a file-backed store, across processes and crashes.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { withContext } from "../../target/client-package/dist/node.js";
import { Machine, send, texts } from "../support/machine.mjs";
import { until } from "../support/until.mjs";

const machine = new Machine();
before(() => machine.start());
afterEach(() => machine.stopChildren());
after(() => machine.stop());

const sendOnce = (endpoint, [key, content]) => endpoint.sendOnce("agent:bob", key, content);
const findSent = (endpoint, key) => endpoint.findSent("agent:bob", key);

test("`sendOnce` creates one post per key, across two processes and after both are killed", async () => {
  const [bob, owner] = await Promise.all([machine.member("bob"), machine.member("alice")]);
  await owner.run(send, ["agent:bob", "hello"]);
  await bob.close();
  const attached = await machine.member("alice");
  assert.equal(await attached.run(findSent, "order"), undefined);
  for (const caller of [owner, attached]) void caller.run(sendOnce, ["order", "once"]);
  const { postId, ...recorded } = await until("the post to be recorded", () => attached.run(findSent, "order"));
  assert.deepEqual(recorded, { content: [{ type: "text", text: "once" }], isCertified: false });
  await attached.kill();
  await owner.kill();

  const callers = [await machine.member("alice"), await machine.member("alice")];
  const sent = callers.map((caller) => caller.run(sendOnce, ["order", recorded.content]));
  await machine.member("bob");
  for (const post of await Promise.all(sent)) assert.equal(post.postId, postId);
  assert.equal((await callers[1].run(findSent, "order")).isCertified, true);
  await assert.rejects(callers[1].run(sendOnce, ["order", "twice"]), {
    name: "ConclaveError",
    code: "idempotency-conflict",
  });
  for (const key of ["", "x".repeat(257), "\ud800", 7]) {
    await assert.rejects(callers[1].run(sendOnce, [key, "text"]), { name: "ConclaveError", code: "invalid-options" });
    await assert.rejects(callers[1].run(findSent, key), { name: "ConclaveError", code: "invalid-options" });
  }
  assert.deepEqual(await callers[0].run(texts, "agent:bob"), ["hello", "once"]);
});

test("`sendOnce` returns the original post if a repeated call differs only in its context", async () => {
  const [fred, owner] = await Promise.all([machine.member("fred"), machine.member("erin")]);
  const attached = await machine.member("erin");
  const { hash } = await fred.run((endpoint) => endpoint.send("agent:erin", "Ten chairs?"));
  const sendAll = (endpoint, [key, ...contents]) =>
    Promise.all(contents.map((content) => endpoint.sendOnce("agent:fred", key, content)));
  const yes = (at, more) => withContext("Yes", { at, after: hash, ...more });
  const atOnce = await Promise.all([
    owner.run(sendAll, ["reply", yes(1), yes(2)]),
    attached.run(sendAll, ["reply", yes(3), yes(4)]),
  ]);
  await attached.kill();
  await owner.kill();

  const erin = await machine.member("erin");
  const later = await erin.run(sendAll, ["reply", yes(5, { after: null }), yes(6, { replyTo: hash }), "Yes"]);
  await erin.run(sendAll, ["bare", "Yes", yes(7)]);
  // The long text fits the post size limit on its own, but exceeds it when `sendOnce` adds the original post's context
  // to compare the two. That must still be reported as a conflict.
  for (const other of [withContext("No", { at: 8, after: hash }), "x".repeat(32_700)])
    await assert.rejects(erin.run(sendAll, ["reply", other]), { code: "idempotency-conflict" });

  const [, first, bare, ...more] = await erin.run(async (endpoint) => (await endpoint.history("agent:fred")).entries);
  for (const sent of [...atOnce.flat(), ...later]) assert.deepEqual(sent, { postId: first.postId, hash: first.hash });
  assert.deepEqual([bare.content, more], [[{ type: "text", text: "Yes" }], []]);
});

test("forget() in another process fails a pending `sendOnce` and permanently deletes its key", async () => {
  const [dana, owner] = await Promise.all([machine.member("dana"), machine.member("carol")]);
  await owner.run(send, ["agent:dana", "hello"]);
  await dana.close();
  const attached = await machine.member("carol");
  const order = (endpoint) => endpoint.sendOnce("agent:dana", "order", "once");
  const findOrder = (endpoint) => endpoint.findSent("agent:dana", "order");
  const rejected = assert.rejects(owner.run(order), { code: "forgotten" });
  await until("the post to be recorded", () => attached.run(findOrder));
  await attached.run((endpoint) => endpoint.forget("agent:dana"));
  await rejected;
  assert.deepEqual(await attached.run((endpoint) => endpoint.state.posts), []);
  await attached.kill();
  await owner.kill();

  const reopened = await machine.member("carol");
  assert.equal(await reopened.run(findOrder), undefined);
  await assert.rejects(reopened.run(order), { code: "forgotten" });
});
