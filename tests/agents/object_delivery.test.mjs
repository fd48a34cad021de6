// Tests which messages an `AgentObject` handles and which it holds back, in workerd. The network link has no simulated
// latency, because one test needs hundreds of posts.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment } from "../support/deployment.mjs";
import { waitForReply, sendAndAwaitReply } from "../support/object_posts.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const eventually = (what, probe) => until(what, probe, 4 * DEFAULT_DEADLINE_MS, 250);

const DAILY_BYTES = 16 << 20;
const UNCERTIFIED_POSTS_MAX = 256;

const objects = Object.assign(new AgentObjects(), { credential: PROGRAM_KEY });
let deployment;

before(async () => {
  const { url } = await objects.listen();
  const variables = { ...WITH_USERS, CONCLAVE_PUSH_LOCAL_ORIGINS: url, CONCLAVE_LIMITS_FACTOR: 100 };
  deployment = await Deployment.start({ shards: 1, variables });
  await objects.start(deployment.url);
});
after(() => Promise.all([objects.stop(), deployment?.stop()]));

async function device(t, user, storageName = user) {
  const credential = await loginToken(user);
  const endpoint = await Endpoint.open({ url: deployment.url, store: ":memory:", storageName, credential });
  t.after(() => endpoint.close());
  return endpoint;
}

const logOf = (name) => objects.call(name, "log");

describe("an AgentObject", { concurrency: true, timeout: 10 * DEFAULT_DEADLINE_MS }, () => {
  test("defers a new device's message until the device is accepted, and drops a retired device's", async (t) => {
    const laptop = await device(t, "erin", "laptop");
    await objects.call("wary", "lookUp", "user:erin");
    const phone = await device(t, "erin", "phone");
    const stolen = await device(t, "erin", "stolen");
    await Promise.all([phone.send("agent:wary", "quiet phone"), stolen.send("agent:wary", "quiet thief")]);
    await eventually("both to be held", async () => new Set((await logOf("wary")).errors).size === 2);
    assert.deepEqual((await logOf("wary")).handled, []);

    await retireDevice(laptop, stolen.address);
    await objects.call("wary", "lookUp", "user:erin");
    await objects.call("wary", "acceptDevice", phone.address);
    await eventually("its sleep with nothing left", async () => {
      const { unclosed, alarm } = await objects.call("wary", "stored");
      return unclosed === 0 && alarm > Date.now() + 20 * 3_600_000;
    });
    assert.deepEqual((await logOf("wary")).handled, ["quiet phone"]);
  });

  test("handles another user's message before it has finished a flood from one user", async (t) => {
    const flooder = await device(t, "flooder");
    const gus = await device(t, "gus");
    await objects.call("crowded", "start");
    // The handler of the first message blocks until `release`, so the rest are all queued by then, however slow the
    // machine is.
    const flood = ["stuck", "slow", "slow", "slow"];
    for (const text of flood) await flooder.send("agent:crowded", text);
    await gus.send("agent:crowded", "urgent");
    await objects.call("crowded", "lookUp", gus.user);
    await objects.call("crowded", "release");
    await waitForReply(gus, "crowded", "urgent");
    const { handled } = await logOf("crowded");
    assert.ok(handled.indexOf("urgent") < flood.length, handled.join());
  });

  test("defers messages from every device of a user who is over the reply budget, but serves others", async (t) => {
    const max = await device(t, "max");
    await objects.call("thrifty", "start");
    await objects.call("thrifty", "setUsage", max.user, DAILY_BYTES - 1);
    await sendAndAwaitReply(max, "thrifty", "the last");
    for (const one of [max, await device(t, "max", "added")]) await one.send("agent:thrifty", "one more");
    await eventually("both to be held", async () => (await logOf("thrifty")).errors.length >= 2);
    await sendAndAwaitReply(await device(t, "mia"), "thrifty", "another user's");
    const { handled, errors } = await logOf("thrifty");
    assert.deepEqual(handled, ["the last", "another user's"]);
    for (const error of errors) assert.match(error, /user:max are held back until the next day/);
  });
});

// Runs separately from the concurrent tests above, whose posts would otherwise queue behind this test's hundreds of
// posts.
test("an AgentObject defers its reply to an offline device with a full backlog, and serves others", async (t) => {
  const ben = await device(t, "ben");
  await objects.call("desk", "start");
  await ben.send("agent:desk", "late");
  await eventually("the handler", async () => (await logOf("desk")).handled.length > 0);
  await ben.close();
  for (let count = 0; count < UNCERTIFIED_POSTS_MAX; count += 1)
    await objects.call("desk", "say", ben.address, `missed ${count}`);
  await objects.call("desk", "release");
  await eventually("the report", async () => (await logOf("desk")).errors.length > 0);
  await sendAndAwaitReply(await device(t, "ann"), "desk", "meanwhile");

  const returned = await device(t, "ben");
  const posts = async () => (await returned.history("agent:desk")).total;
  await eventually("the missed posts", async () => (await posts()) > UNCERTIFIED_POSTS_MAX);
  await waitForReply(returned, "desk", "late");
  const report = `the reply to ${ben.address} is held back until it responds to the earlier posts`;
  assert.deepEqual(new Set((await logOf("desk")).errors), new Set([report]));
});
