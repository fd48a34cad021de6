// An `AgentObject` asks for approvals, in workerd. An agent stays open for ten seconds, so the tests run side by side.
// Only the devices have a delayed link.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { approvals, requestApproval, verifyApproval } from "../../target/approvals-package/dist/index.js";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { contentText, Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { DELAYED, Deployment, temporaryFolder } from "../support/deployment.mjs";
import { Relay } from "../support/relay.mjs";
import { SOON_MS, until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const eventually = (what, probe) => until(what, probe, 4 * SOON_MS, 250);

describe("approvals in a Durable Object", { concurrency: true, timeout: 8 * SOON_MS }, () => {
  const objects = new AgentObjects();
  const killed = new AgentObjects();
  const restored = new AgentObjects();
  const folder = temporaryFolder();
  let deployment, link;

  before(async () => {
    const origins = await Promise.all([objects, killed, restored].map(async (one) => (await one.listen()).url));
    const variables = { ...WITH_USERS, CONCLAVE_PUSH_LOCAL_ORIGINS: origins.join(), CONCLAVE_LIMITS_FACTOR: 100 };
    deployment = await Deployment.start({ shards: 1, variables });
    link = Object.assign(await Relay.start(deployment.url), DELAYED);
    for (const one of [objects, killed, restored])
      await Object.assign(one, { credential: PROGRAM_KEY }).start(deployment.url);
  });
  after(() => Promise.all([objects, killed, restored, link, deployment].map((one) => one?.stop())).then(folder.remove));

  async function open(t, options) {
    const { url } = options.name ? deployment : link;
    const endpoint = await Endpoint.open({ url, store: ":memory:", ...options });
    t.after(() => endpoint.close());
    return endpoint;
  }

  test("the object sleeps and is killed while it waits, and a new device still gets the request and the reply", async (t) => {
    await killed.call("shop", "order", "user:dana", "chairs");
    const asleep = await eventually("its sleep", async () => {
      const stored = await killed.call("shop", "stored");
      return stored.unclosed === 0 && stored;
    });
    // The sweep is at the full hour, and the look at midnight. The alarm adds the moment between two readings of the clock.
    assert.ok(asleep.alarm % 3_600_000 < 1_000, "it polls for new devices");
    await killed.restart();

    const dana = await open(t, { credential: await loginOf("dana") });
    const request = await approvals(dana, { from: ["agent:shop"] }).next();
    await request.approve();
    const texts = () => Array.fromAsync(dana.history("agent:shop"), ({ content }) => contentText(content));
    await eventually("the reply", async () => (await texts()).includes("approved, thank you"));
    assert.ok((await request.receipt()).size > 0);
    await killed.call("shop", "order", "user:dana", "chairs");
    const { results, handled, errors } = await killed.call("shop", "log");
    assert.deepEqual({ results, handled, errors }, { results: ["chairs approved"], handled: [], errors: [] });
  });

  test("an object that is put back in time finds its own later post, stops, and signs no second outcome", async (t) => {
    const jo = await open(t, { credential: await loginOf("jo") });
    const copy = path.join(folder.path, "older copy");
    await restored.call("relic", "order", jo.user, "chairs");
    const request = await approvals(jo, { from: ["agent:relic"] }).next();
    await restored.restart((state) => fs.cpSync(state, copy, { recursive: true }));
    await request.approve();
    await eventually("the result", async () => (await restored.call("relic", "log")).results.length > 0);
    await request.receipt();
    // Without a webhook, the withdrawal is usually the first thing that the older copy does. Its alarm may also come first.
    restored.lost.add("/relic/webhook");
    await restored.restart((state) => {
      fs.rmSync(state, { recursive: true });
      fs.cpSync(copy, state, { recursive: true });
    });

    await assert.rejects(restored.call("relic", "cancel", "chairs"), /copy of this store has signed/);
    const log = () => restored.call("relic", "log");
    await eventually("the report", async () => (await log()).errors.some((error) => /copy of this store/.test(error)));
    assert.deepEqual((await log()).results, []);
    assert.deepEqual(await restored.call("relic", "keys", "local", "approvals/sorted/hand-over/"), []);
  });

  test("a loop that yields lets the object's timers run", async () => {
    assert.equal(await objects.call("yielding", "yields"), true);
  });

  test("the notice of a decision wakes the object, which also withdraws, lists and makes receipts", async (t) => {
    const openIda = async () => open(t, { credential: await loginOf("ida"), store: path.join(folder.path, "ida") });
    let ida = await openIda();
    for (const key of ["paid", "cancelled"]) await objects.call("till", "order", ida.user, key);
    assert.equal(await objects.call("till", "cancel", "cancelled"), "withdrawn");
    const list = () => approvals(ida, { from: ["agent:till"] });
    await list().next();
    await ida.close();
    await eventually("its sleep", async () => (await objects.call("till", "stored")).unclosed === 0);

    ida = await openIda();
    const registryKey = await ida.registryKey();
    await (await list().next()).approve();
    await ida.close();
    await eventually("the results", async () => (await objects.call("till", "log")).results.length === 2);
    assert.deepEqual((await objects.call("till", "log")).results, ["cancelled withdrawn", "paid approved"]);
    const [paid, cancelled] = await objects.call("till", "receipts");
    const parties = { asker: "agent:till", to: "user:ida" };
    await verifyApproval(paid, { registryKey, expect: { ...parties, key: "paid" } });
    await verifyApproval(cancelled, { registryKey, expect: { ...parties, key: "cancelled", outcome: "withdrawn" } });
  });

  test("a new device's message waits until the device is accepted, and is dropped if the device is retired", async (t) => {
    const device = async (name) => open(t, { credential: await loginOf("erin"), store: path.join(folder.path, name) });
    const laptop = await device("laptop");
    await objects.call("wary", "lookUp", "user:erin");
    const phone = await device("phone");
    const stolen = await device("stolen");
    await Promise.all([phone.send("agent:wary", "quiet phone"), stolen.send("agent:wary", "quiet thief")]);
    const log = () => objects.call("wary", "log");
    await eventually("both to be held", async () => new Set((await log()).errors).size === 2);
    assert.deepEqual((await log()).handled, []);

    await retireDevice(laptop, stolen.address);
    await objects.call("wary", "lookUp", "user:erin");
    await objects.call("wary", "acceptDevice", phone.address);
    await eventually("its sleep with nothing left", async () => {
      const { unclosed, alarm } = await objects.call("wary", "stored");
      return unclosed === 0 && alarm > Date.now() + 20 * 3_600_000;
    });
    assert.deepEqual((await log()).handled, ["quiet phone"]);
  });

  test("an object that is asked for an approval rejects it with a note, reports that once, and has no list", async (t) => {
    const desk = await open(t, { name: "asking-desk", credential: PROGRAM_KEY });
    await objects.call("mute", "start");
    for (const key of ["as a stranger", "as a known agent"]) {
      const signal = AbortSignal.timeout(4 * SOON_MS);
      const { outcome, decisions } = await requestApproval(desk, "agent:mute", { key, text: "Buy?", signal });
      assert.equal(outcome, "rejected");
      assert.match(decisions[0].note, /cannot decide approvals/);
    }
    const { errors, handled } = await objects.call("mute", "log");
    const report = `${desk.address} has asked for an approval, but an AgentObject cannot decide approvals`;
    assert.deepEqual([errors, handled], [[report], []]);
    assert.deepEqual(await objects.call("mute", "keys", "local", "approvals/"), []);
    await assert.rejects(objects.call("mute", "received"), /has no list/);
  });

  test("a result gets its turn between two messages of a flood", async (t) => {
    const flooder = await open(t, { name: "flooder", credential: PROGRAM_KEY });
    const gus = await open(t, { credential: await loginOf("gus") });
    await objects.call("crowded", "order", gus.user, "urgent");
    const request = await approvals(gus).next();
    const handled = async () => (await objects.call("crowded", "log")).handled;
    // The others wait behind the first until the result is due, however slow the machine is.
    const flood = ["stuck", "slow", "slow", "slow"];
    for (const text of flood) await flooder.send("agent:crowded", text, { until: "stored" });
    await eventually("the flood", async () => (await flooder.history("agent:crowded")).total === flood.length);
    await request.approve();
    await eventually("the outcome", async () => (await gus.history("agent:crowded")).total >= 3);
    await objects.call("crowded", "release");
    await eventually("the result", async () => (await handled()).includes("urgent"));
    assert.ok((await handled()).indexOf("urgent") < flood.length);
  });

  test("an addressee whose budget is used up gets no new request, but still an outcome", async (t) => {
    const hal = await open(t, { credential: await loginOf("hal") });
    const posts = async () => (await hal.conversations()).find(({ address }) => address === "agent:thrifty")?.posts;
    await objects.call("thrifty", "order", hal.user, "first");
    await eventually("the request", async () => (await posts()) >= 1);
    assert.ok((await objects.call("thrifty", "setUsage", hal.user, 16 << 20)) > 0, "the request is charged");
    await assert.rejects(objects.call("thrifty", "order", hal.user, "second"), /used up its budget/);
    await objects.call("thrifty", "order", "user:ida", "another's");
    assert.equal(await objects.call("thrifty", "cancel", "first"), "withdrawn");
    await eventually("the outcome", async () => (await posts()) >= 2);
  });

  test("an alarm ends a request that nobody decides, and a result comes again if the app throws", async (t) => {
    const boss = await open(t, { name: "boss", credential: PROGRAM_KEY });
    await objects.call("clerk", "start");
    // Longer than the ten quiet seconds, so that the object is usually asleep at the deadline.
    await objects.call("clerk", "order", boss.address, "fails once", 14_000);
    const { results, errors } = await eventually("two attempts", async () => {
      const log = await objects.call("clerk", "log");
      return log.results.length > 1 && log;
    });
    assert.deepEqual([results, errors], [Array(2).fill("fails once expired"), ["refused by the app"]]);
    await eventually("the outcome", async () => (await boss.history("agent:clerk")).total === 3);
  });
});
