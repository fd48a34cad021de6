// Tests the timers of `AgentObject` in workerd, including their use in examples/auction. Each auction's deadline is set
// after the on-time bids have been placed, so that no test races against the clock. The tests run concurrently because
// an agent stays open for ten seconds before it sleeps.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { contentText, Endpoint, readContent, withContext } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const HOUR_MS = 3_600_000;
const objects = new AgentObjects();
const folder = temporaryFolder();
let deployment;

before(async () => {
  const variables = { CONCLAVE_PUSH_LOCAL_ORIGINS: (await objects.listen()).url, CONCLAVE_LIMITS_FACTOR: 100 };
  deployment = await Deployment.start({ shards: 1, variables: { ...WITH_USERS, ...variables } });
  objects.credential = PROGRAM_KEY;
  await objects.start(deployment.url, "tests/agents/object_timers_worker.js");
});
after(() => Promise.all([objects.stop(), deployment?.stop()]).finally(() => folder.remove()));

const eventually = (what, probe) => until(what, probe, 4 * DEFAULT_DEADLINE_MS, 250);
const optionsOf = (name) => ({
  url: deployment.url,
  name,
  credential: PROGRAM_KEY,
  store: path.join(folder.path, name),
});

async function open(t, name, options = optionsOf(name)) {
  const endpoint = await Endpoint.open(options);
  t.after(() => endpoint.close());
  return endpoint;
}

const openDevice = async (t, user) =>
  open(t, user, { url: deployment.url, store: ":memory:", credential: await loginToken(user) });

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

/** Sends a post and returns the text of the reply to it. */
async function replyTo(endpoint, address, content) {
  const { hash } = await endpoint.send(address, content);
  const reply = await eventually("the reply", async () => {
    const posts = await Array.fromAsync(endpoint.history(address), (post) => readContent(post.content));
    return posts.find(({ context }) => context?.replyTo === hash);
  });
  return reply.text;
}

/** Calls one of the seller's routes, and returns the response's status and body. */
async function callAsSeller(route, body, token = "seller") {
  const init = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
  const response = await fetch(objects.url + route, { ...init, headers: { authorization: `Bearer ${token}` } });
  return [response.status, await response.json()];
}

const termsFor = (...bidders) => ({ bidders, seconds: 3_600, graceSeconds: 3_600 });

/** Starts an auction that closes in an hour, and waits until each bidder has certified the invitation. */
async function startAuction(lot, ...bidders) {
  const [status, body] = await callAsSeller(
    `/${lot}/start`,
    termsFor(...bidders.map((one) => one.user ?? one.address)),
  );
  assert.equal(status, 200, body.error);
  for (const bidder of bidders)
    await eventually("the invitation", async () => (await bidder.history(`agent:${lot}`)).total > 0);
}

/** Moves an auction's deadline to the time at which the backend received the given bid. Returns that deadline. */
async function closeAt(lot, bidder, { hash }) {
  const closesAt = await eventually("the bid", () => objects.call(lot, "receivedAt", bidder, hash));
  await objects.call(lot, "changeTerms", { closesAt });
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
    const { body } = await objects.call("worn", "conclaveOperate", { name: "health" });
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

  test("starts an auction only once, for the seller, and with valid terms", async (t) => {
    const gus = await open(t, "gus");
    const terms = termsFor(gus.address);
    assert.equal((await callAsSeller("/lot-0/start", terms, "guess"))[0], 401);
    assert.equal((await callAsSeller("/lot-0/status", undefined, "guess"))[0], 401);
    assert.equal((await callAsSeller("/lot-1000/start", terms))[0], 404);
    for (const bad of [null, termsFor(), { ...terms, seconds: "60" }, { ...terms, graceSeconds: -1 }])
      assert.equal((await callAsSeller("/lot-0/start", bad))[0], 400);
    for (const bidder of ["gus", "agent:nobody", "user:nobody"]) {
      const [status, { error }] = await callAsSeller("/lot-0/start", termsFor(bidder));
      assert.deepEqual([status, /gus|nobody/.test(error)], [422, true], error);
    }
    assert.equal(await replyTo(gus, "agent:lot-0", "bid 5"), "This auction has not started.");
    assert.equal((await callAsSeller("/lot-0/start", terms))[0], 200);
    assert.match((await callAsSeller("/lot-0/start", terms))[1].error, /already started/);
  });

  test("answers every post in an auction, and accepts a bid as people type it", async (t) => {
    const lot = "agent:lot-1";
    const [hal, ida] = await Promise.all(["hal", "ida"].map((name) => open(t, name)));
    await startAuction("lot-1", hal);
    assert.match(await replyTo(hal, lot, "bid 150"), /^I have your bid of 150\./);
    assert.match(await replyTo(hal, lot, "Bid 130 "), /^I have your bid of 130\. .*higher one, that one stands/);
    assert.match(await replyTo(hal, lot, "Bid 900 if it is red"), /^That is not a bid/);
    assert.match(await replyTo(ida, lot, "Bid 901"), /only from the devices that I invited/);
    assert.match(await replyTo(hal, "group:hal,ida,lot-1", "Bid 902"), /only in a direct conversation/);
    await objects.call("lot-1", "changeTerms", { closesAt: Date.now() });
    assert.equal(await textLike(hal, lot, /sold/i), "Sold to you for 150.");
    assert.match(await replyTo(hal, lot, "Bid 903"), /^Bidding closed/);
    await assertNotes("lot-1", []);
  });

  test("sells to an on-time bidder who reconnects in the grace period, and ignores a backdated bid", async (t) => {
    const lot = "agent:lot-2";
    const [ann, ben] = await Promise.all([Liar.open(t, optionsOf("ann")), open(t, "ben")]);
    await startAuction("lot-2", ann.endpoint, ben);
    await ben.send(lot, "Bid 100");
    const [bid] = await ann.announce(lot, ["Bid 120"]);
    const closesAt = await closeAt("lot-2", "agent:ann", bid);
    await eventually("the reminder", () => objects.call("lot-2", "hasSent", "agent:ann", "reminder"));
    const backdated = withContext("Bid 130", { at: closesAt - HOUR_MS, after: null });
    assert.match(await replyTo(ben, lot, backdated), /^Bidding closed/);
    await ann.certify(lot, [bid]);
    assert.equal(await textLike(ben, lot, /sold/i), "Sold to another bidder for 120.");
    assert.equal(await textLike(ann.endpoint, lot, /sold/i), "Sold to you for 120.");
    const [, status] = await callAsSeller("/lot-2/status");
    assert.partialDeepStrictEqual(status, { state: "sold", winner: { bidder: "agent:ann", amount: 120 } });
    await assertNotes("lot-2", []);
  });

  test("ignores a bid that was swapped after the deadline, and one that was certified after the grace", async (t) => {
    const lot = "agent:lot-3";
    const dan = await open(t, "dan");
    const [eve, fay] = await Promise.all(["eve", "fay"].map((name) => Liar.open(t, optionsOf(name))));
    await startAuction("lot-3", dan, eve.endpoint, fay.endpoint);
    await dan.send(lot, "Bid 100");
    const [withheld] = await fay.announce(lot, ["Bid 500"]);
    const [early] = await eve.announce(lot, ["Bid 1"]);
    await closeAt("lot-3", "agent:eve", early);
    await eventually("the reminder", () => objects.call("lot-3", "hasSent", "agent:eve", "reminder"));
    await eve.certify(lot, [{ ...early, content: "Bid 101" }]);
    await textLike(eve.endpoint, lot, /^Bidding closed/);
    await objects.call("lot-3", "changeTerms", { graceEndsAt: 0 });
    assert.equal(await textLike(dan, lot, /sold/i), "Sold to you for 100.");
    await fay.certify(lot, [withheld]);
    const result = await textLike(fay.endpoint, lot, /sold/i);
    assert.equal(result, "Sold to another bidder for 100. Your bid of 500 was not certified in time.");
    await textLike(fay.endpoint, lot, /^The auction was decided before/);
    await assertNotes("lot-3", []);
  });

  test("closes an auction although one bidder stalls their conversation and another's cannot be read", async (t) => {
    const lot = "agent:lot-4";
    const [jon, flo, kim] = await Promise.all([open(t, "jon"), open(t, "flo"), Liar.open(t, optionsOf("kim"))]);
    await startAuction("lot-4", jon, flo, kim.endpoint);
    await replyTo(kim.endpoint, lot, "Bid 100");
    await kim.proposeUnsigned(lot, "Nobody else can bid now");
    await closeAt("lot-4", "agent:jon", await jon.send(lot, "Bid 110"));
    await eventually("the failure", async () => (await objects.call("lot-4", "notes")).includes("error: flooded"));
    assert.deepEqual(await callAsSeller("/lot-4/status"), [200, { state: "undecided" }]);
    await objects.call("lot-4", "changeTerms", { graceEndsAt: 0 });
    assert.equal(await textLike(jon, lot, /sold/i), "Sold to you for 110.");
  });

  test("does not sell to a device that was retired after it bid", async (t) => {
    const lot = "agent:lot-5";
    const [stolen, ned] = await Promise.all([openDevice(t, "liv"), openDevice(t, "ned")]);
    await startAuction("lot-5", stolen, ned);
    assert.match(await replyTo(stolen, lot, "Bid 900"), /^I have your bid of 900\./);
    await retireDevice(await openDevice(t, "liv"), stolen.address);
    await objects.call("lot-5", "changeTerms", { closesAt: Date.now() });
    assert.equal(await textLike(ned, lot, /sold/i), "Not sold.");
    assert.deepEqual(await callAsSeller("/lot-5/status"), [200, { state: "not-sold", excluded: [stolen.address] }]);
  });
});
