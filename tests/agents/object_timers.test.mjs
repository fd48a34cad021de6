// Tests the timers of `AgentObject` in workerd, and with them examples/auction. Each auction gets its deadline after
// the timely bids, so that no test races against a clock. An agent stays open for ten seconds, so the tests run side by
// side.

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
  // Expected: a call that meets a planted reset.
  const notes = () => objects.call(name, "notes").catch(() => []);
  await eventually(`the notes of ${name}`, async () => (await notes()).length >= expected.length);
  assert.deepEqual(await notes(), expected);
}

/** Waits for a post, certified or not, and returns its text. */
const textLike = (reader, address, pattern) =>
  eventually(String(pattern), async () => {
    const posts = [...reader.state.posts, ...(await Array.fromAsync(reader.history(address)))];
    return posts.map(({ content }) => contentText(content)).find((text) => pattern.test(text));
  });

/** Sends posts, and closes the laptop. */
async function sendAndLeave(endpoint, address, ...texts) {
  for (const text of texts) await endpoint.send(address, text, { until: "stored" });
  await eventually("the posts to leave", () => endpoint.state.posts.every(({ stage }) => stage !== "recorded"));
  await endpoint.settled({ quietMs: 0 });
  await endpoint.close();
}

/** Makes the backend's time of a post the deadline. */
async function closeAt(name, address, reader, { hash }) {
  const closesAt = await eventually("the bid", async () => (await reader.receivedAt(address, [hash]))[0]);
  await objects.call(name, "startAuction", { address, closesAt, graceEndsAt: closesAt + HOUR_MS });
  return closesAt;
}

describe("an object with timers", { concurrency: true, timeout: 12 * DEFAULT_DEADLINE_MS }, () => {
  test("sleeps until its earliest timer, and then catches up with a post whose webhook was lost", async (t) => {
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

  test("can set timers while the app lists its own keys", async () => {
    assert.equal(await objects.call("lister", "setTimerForEachKey", Date.now() + HOUR_MS), 2);
  });

  test("needs no start, and fires a timer again after a reset in it", async () => {
    await objects.call("crasher", "setTimer", "reset once", 0);
    await assertNotes("crasher", ["reset once", "reset once"]);
  });

  test("fires no timer while it handles a message", async (t) => {
    await objects.call("serial", "start");
    await (await open(t, "max")).send("agent:serial", "set a timer");
    await assertNotes("serial", ["message", "timer"]);
  });

  test("fires a timer while it handles a message, if its concurrency leaves a slot", async (t) => {
    await objects.call("parallel", "start");
    await (await open(t, "mia")).send("agent:parallel", "set a timer");
    await assertNotes("parallel", ["timer", "message"]);
  });

  test("refuses to open with a concurrency that would let no handler run", async () => {
    await assert.rejects(objects.call("idle", "start"), /`concurrency` must be a positive integer, got 0/);
  });

  test("closes an auction in which nobody has written", async (t) => {
    const gus = await open(t, "gus");
    await objects.call("lot-0", "startAuction", { address: "group:gus,lot-0", closesAt: 0, graceEndsAt: 0 });
    assert.equal(await textLike(gus, "agent:lot-0", /sold/i), "Not sold.");
    await assertNotes("lot-0", []);
  });

  test("sells to a timely bidder who is back within the grace, and not to a late one with a false date", async (t) => {
    const address = "group:ann,ben,cem,lot-1";
    await objects.call("lot-1", "start");
    const [ann, ...others] = await Promise.all(["ann", "ben", "cem"].map((name) => open(t, name)));
    // Whether a group's first post can leave without the others depends on their random ids.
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

  test("counts no bid that was swapped after the deadline, and names a bidder who stays away", async (t) => {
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
    // The agent signs this post only after it has the swapped one.
    await dan.send(address, "Well?");
    await objects.call("lot-2", "setTimer", "end the grace", 0);
    const result = await textLike(dan, address, /sold/i);
    assert.equal(result, "Sold to agent:dan for 100. Not certified in time: a bid from agent:fay.");
    await assertNotes("lot-2", []);
  });
});
