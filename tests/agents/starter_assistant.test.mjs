// Attacks the starter's assistant, which docs/ask.md shows, in workerd. The link is not delayed, because each step
// awaits the one before.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { contentText, Endpoint, readContent, withContext } from "../../target/client-package/dist/node.js";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { verify } from "../../target/client-package/dist/verify.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { until } from "../support/until.mjs";

const ASSISTANT = "agent:assistant";
const VARIABLES = {
  STAND_IN_LOGIN: "local",
  CONCLAVE_IDENTIFIER: "starter.example.org",
  CONCLAVE_REGISTRY_POLICY: "token",
};

const objects = new AgentObjects();
const folder = temporaryFolder();
const call = (...args) => objects.call("assistant", ...args);
before(async () => {
  await objects.listen();
  await objects.start(VARIABLES, "tests/agents/starter_assistant_worker.js", "Assistant");
  await call("start");
});
after(() => objects.stop().finally(() => folder.remove()));

function deviceOf(name) {
  const headers = { cookie: `stand-in-user=${name}@example.org` };
  return Endpoint.open({ url: `${objects.url}/conclave`, store: path.join(folder.path, crypto.randomUUID()), headers });
}

const ordersOf = async ({ user }) => (await call("stored", "order:")).filter((order) => order.user === user);
const questionsOf = ({ user }) => `question:${encodeURIComponent(user)}:`;
const postOf = (text, to) => withContext(text, { at: Date.now(), after: null, ...(to && { replyTo: to.hash }) });

/** Returns the assistant's reply. */
async function say(device, text, to, address = ASSISTANT) {
  const { hash } = await device.send(address, postOf(text, to));
  const reply = await until(`the reply to "${text}"`, async () =>
    (await device.history(address)).entries.find(({ content }) => readContent(content).context.replyTo === hash),
  );
  return { hash: reply.hash, text: contentText(reply.content), request: { hash } };
}

test("only the asked user's yes to the proposal orders, once, and both proofs verify", async () => {
  await using ann = await deviceOf("ann");
  await using ben = await deviceOf("ben");
  const group = `group:${[ann.name, ben.name, "assistant"].sort().join()}`;
  const proposal = await say(ann, "order a pizza", undefined, group);
  await say(ben, "order a yacht", undefined, group);
  for (const text of ["Yes", "No"]) assert.match((await say(ben, text, proposal, group)).text, /not open/);
  assert.match((await say(ann, "Yes", undefined, group)).text, /press a button/);
  await say(ann, "Yes", proposal.request, group);
  await say(ann, "Yes, if it is free", proposal, group);
  await say(ann, "Yes", proposal, ASSISTANT);
  assert.deepEqual([...(await ordersOf(ann)), ...(await ordersOf(ben))], []);

  await call("repeatNext");
  const done = await say(ann, "Yes", proposal, group);
  assert.match(done.text, /I have ordered/);
  assert.match((await say(ann, "Yes", proposal, group)).text, /not open/);
  const [{ item, proofs }, ...others] = await ordersOf(ann);
  assert.deepEqual([item, others], ["a pizza", []]);
  const key = await ann.registryKey();
  const files = await Promise.all(proofs.map((file) => verify(file, key, { excerpt: true })));
  assert.deepEqual(
    files.map(({ verified, posts }) => verified && posts[0].hash),
    [proposal.hash, done.request.hash],
  );
});

test("a yes does nothing after a newer question, after a no, and after a day", async () => {
  await using cem = await deviceOf("cem");
  const replaced = await say(cem, "order tea");
  const refused = await say(cem, "order coffee");
  assert.equal((await call("stored", questionsOf(cem))).length, 1);
  await say(cem, "Yes", replaced);
  assert.match((await say(cem, "No", refused)).text, /will not/);
  await say(cem, "Yes", refused);
  const old = await say(cem, "order milk");
  await call("age", questionsOf(cem), 25 * 3_600_000);
  await say(cem, "Yes", old);
  assert.deepEqual(await ordersOf(cem), []);
});

test("a yes does nothing if its device was retired a moment ago", async () => {
  await using stolen = await deviceOf("dana");
  await using phone = await deviceOf("dana");
  const proposal = await say(stolen, "order a yacht");
  await call("hold");
  await stolen.send(ASSISTANT, postOf("Yes", proposal));
  await call("whenHeld");
  await retireDevice(phone, stolen.address);
  await call("release");
  // Messages come one at a time, so the yes has been handled before this one.
  await say(phone, "Hello");
  assert.deepEqual(await ordersOf(phone), []);
});

test("a question on one device stays open when the user gets another one on a second device", async () => {
  await using laptop = await deviceOf("eva");
  await using phone = await deviceOf("eva");
  const first = await say(laptop, "order a desk");
  await say(phone, "order a lamp");
  assert.match((await say(laptop, "Yes", first)).text, /I have ordered/);
  assert.partialDeepStrictEqual(await ordersOf(laptop), [{ item: "a desk" }]);
});
