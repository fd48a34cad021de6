// Tests the timers of `AgentObject` in workerd, including their use in examples/auction. Each auction's deadline is set
// after the on-time bids have been placed, so that no test races against the clock. The tests run concurrently because
// an agent stays open for ten seconds before it sleeps.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { contentText, Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const HOUR_MS = 3_600_000;
const objects = new AgentObjects();
const folder = temporaryFolder();
let deployment;

before(async () => {
  const variables = { CONCLAVE_PUSH_LOCAL_ORIGINS: (await objects.listen()).url, CONCLAVE_LIMITS_FACTOR: 100 };
  deployment = await Deployment.start({ shards: 1, variables });
  await objects.start(deployment.url, "tests/agents/object_timers_worker.js");
});
after(() => Promise.all([objects.stop(), deployment?.stop()]).finally(() => folder.remove()));

const eventually = (what, probe) => until(what, probe, 4 * DEFAULT_DEADLINE_MS, 250);
const optionsOf = (name) => ({ url: deployment.url, name, store: path.join(folder.path, name) });

async function open(t, name) {
  const endpoint = await Endpoint.open(optionsOf(name));
  t.after(() => endpoint.close());
  return endpoint;
}

async function assertNotes(name, expected) {
  // A call is expected to fail if it coincides with a deliberate reset of the object.
  const notes = () => objects.call(name, "notes").catch(() => []);
  await eventually(`the notes of ${name}`, async () => (await notes()).length >= expected.length);
  assert.deepEqual(await notes(), expected);
}

/** Waits for a post whose text matches `pattern`, whether or not it is certified, and returns the text. */
const textLike = (reader, address, pattern) =>
  eventually(String(pattern), async () => {
    const posts = [...reader.state.posts, ...(await Array.fromAsync(reader.history(address)))];
    return posts.map(({ content }) => contentText(content)).find((text) => pattern.test(text));
  });

/** Sends each text, waits until the posts have been published, and closes the endpoint. */
async function sendAndLeave(endpoint, address, ...texts) {
  for (const text of texts) await endpoint.send(address, text, { until: "stored" });
  await eventually("the posts to leave", () => endpoint.state.posts.every(({ stage }) => stage !== "recorded"));
  await endpoint.settled({ quietMs: 0 });
  await endpoint.close();
}

/** Starts an auction whose deadline is the time at which the backend received the given post. Returns that deadline. */
async function closeAt(name, address, reader, { hash }) {
  const closesAt = await eventually("the bid", async () => (await reader.receivedAt(address, [hash]))[0]);
  await objects.call(name, "startAuction", { address, closesAt, graceEndsAt: closesAt + HOUR_MS });
  return closesAt;
}

describe("an AgentObject with timers", { concurrency: true, timeout: 12 * DEFAULT_DEADLINE_MS }, () => {
  test("sleeps until its earliest timer, then catches up on posts whose webhooks were lost", async (t) => {
    const lea = await open(t, "lea");
    const inAnHour = Date.now() + HOUR_MS;
    await objects.call("sleeper", "start");
    await objects.call("sleeper", "setTimer", "later", inAnHour);
    await lea.send("agent:sleeper", "hello");
    objects.lost.add("/sleeper/webhook");
    await eventually("its sleep", async () => (await objects.call("sleeper", "alarmAt")) === inAnHour);
    await sendAndLeave(lea, "agent:sleeper", "one", "two");
    await objects.call("sleeper", "setTimer", "agent:lea", 0);
    await assertNotes("sleeper", ["one,two"]);
  });

  test("can set timers while the app iterates over its own storage keys", async () => {
    assert.equal(await objects.call("lister", "setTimerForEachKey", Date.now() + HOUR_MS), 2);
  });

  test("fires a timer without a call to start(), and again if the object resets during the handler", async () => {
    await objects.call("crasher", "setTimer", "reset once", 0);
    await assertNotes("crasher", ["reset once", "reset once"]);
  });

  test("reports a timer that keeps failing in its health check", async () => {
    await objects.call("worn", "setWornOutTimer", "always fails");
    await assertNotes("worn", ["error: planted"]);
    const { body } = await objects.call("worn", "conclaveHealth");
    assert.deepEqual([body.problems, body.failingTimers], [[], { count: 1, names: ["always fails"], dropped: 0 }]);
  });

  test("does not fire a timer while a message handler is running", async (t) => {
    await objects.call("serial", "start");
    await (await open(t, "max")).send("agent:serial", "set a timer");
    await assertNotes("serial", ["message", "timer"]);
  });

  test("fires a timer during a message handler if `concurrency` allows two handlers", async (t) => {
    await objects.call("parallel", "start");
    await (await open(t, "mia")).send("agent:parallel", "set a timer");
    await assertNotes("parallel", ["timer", "message"]);
  });

  test("fails to start if `concurrency` is 0", async () => {
    await assert.rejects(objects.call("idle", "start"), /`concurrency` must be a positive integer, got 0/);
  });

  test("closes an auction that has no posts as not sold", async (t) => {
    const gus = await open(t, "gus");
    await objects.call("lot-0", "startAuction", { address: "group:gus,lot-0", closesAt: 0, graceEndsAt: 0 });
    assert.equal(await textLike(gus, "agent:lot-0", /sold/i), "Not sold.");
    await assertNotes("lot-0", []);
  });

  test("sells to an on-time bidder who reconnects in the grace period, and ignores a backdated bid", async (t) => {
    const address = "group:ann,ben,cem,lot-1";
    await objects.call("lot-1", "start");
    const [ann, ...others] = await Promise.all(["ann", "ben", "cem"].map((name) => open(t, name)));
    // Send the first post while everyone is online. Whether a group's first post can be published without the other
    // members depends on their random ids.
    await ann.send(address, "Welcome");
    for (const other of others) await sendAndLeave(other, address);
    await sendAndLeave(ann, address, "Hello", "Bid 120");
    const [ben, cem] = await Promise.all(["ben", "cem"].map((name) => open(t, name)));
    await cem.send(address, [
      { type: "text", text: "Bid 900" },
      { type: "data", value: { unit: "cents" } },
    ]);
    const lower = await ben.send(address, "Bid 100");
    const closesAt = await closeAt("lot-1", address, cem, lower);
    assert.match(await textLike(ben, address, /^Closed|sold/i), /A bid from agent:ann is not certified/);
    await cem.send(address, withContext("Bid 130", { at: closesAt - HOUR_MS, after: lower.hash }));
    await open(t, "ann");
    assert.equal(await textLike(ben, address, /sold/i), "Sold to agent:ann for 120.");
    await assertNotes("lot-1", []);
  });

  test("ignores a bid that was swapped after the deadline, and reports a bid that was never certified", async (t) => {
    const address = "group:dan,eve,fay,lot-2";
    await objects.call("lot-2", "start");
    const dan = await open(t, "dan");
    const [eve, fay] = await Promise.all(["eve", "fay"].map((name) => Liar.open(t, optionsOf(name))));
    await dan.send(address, "Bid 100");
    await fay.announce(address, ["Bid 500"]);
    const [early] = await eve.announce(address, ["Bid 1"]);
    await closeAt("lot-2", address, dan, early);
    await textLike(dan, address, /^Closed/);
    await eve.certify(address, [{ ...early, content: "Bid 101" }]);
    await eventually("the swap", async () => (await dan.history(address)).total === 3);
    // The agent signs this post only after it has received the swapped bid.
    await dan.send(address, "Well?");
    await objects.call("lot-2", "setTimer", "end the grace", 0);
    const result = await textLike(dan, address, /sold/i);
    assert.equal(result, "Sold to agent:dan for 100. Not certified in time: a bid from agent:fay.");
    await assertNotes("lot-2", []);
  });
});
