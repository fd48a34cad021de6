// How an `AgentObject` reaches users' devices when its limits meet, in workerd.
// The link is not delayed: these tests need hundreds of posts.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { approvals } from "../../target/approvals-package/dist/index.js";
import { contentText, Endpoint, readContent } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment } from "../support/deployment.mjs";
import { SOON_MS, until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const eventually = (what, probe) => until(what, probe, 4 * SOON_MS, 100);

const DAILY_BYTES = 16 << 20;
const LARGE_BYTES = 28_000;
/** A post is published three times: as a notice, a proposal and a record. */
const LARGE_POST_BYTES = 3 * LARGE_BYTES;

const objects = Object.assign(new AgentObjects(), { credential: PROGRAM_KEY });
let deployment;

before(async () => {
  const { url } = await objects.listen();
  const variables = { ...WITH_USERS, CONCLAVE_PUSH_LOCAL_ORIGINS: url, CONCLAVE_LIMITS_FACTOR: 100 };
  deployment = await Deployment.start({ shards: 1, variables });
  await objects.start(deployment.url);
});
after(() => Promise.all([objects.stop(), deployment?.stop()]));

/** Opens a device, with its list of one object's requests. `snapshots` are all that the list has shown. */
async function device(t, user, name, storageName = user) {
  const credential = await loginOf(user);
  const endpoint = await Endpoint.open({ url: deployment.url, store: ":memory:", storageName, credential });
  t.after(() => endpoint.close());
  const list = approvals(endpoint, { from: [`agent:${name}`] });
  const snapshots = [list.get()];
  t.after(list.subscribe(() => snapshots.push(list.get())));
  return {
    endpoint,
    list,
    snapshots,
    shown: (key) => eventually(`${user} to see ${key}`, () => openIn(list.get()).find((one) => one.key === key)),
    posts: () => Array.fromAsync(endpoint.history(`agent:${name}`)),
  };
}

const openIn = ({ requests }) => requests.filter(({ status }) => status === "open");
const openKeys = (snapshot) => openIn(snapshot).map(({ key }) => key);
const keys = (prefix, count) => Array.from({ length: count }, (_, at) => `${prefix}-${at}`);
const isReply = ({ content }) => contentText(content) === "approved, thank you";
const isRequest = (key) => (post) => readContent(post.content).approval?.statement.payload.key === key;

describe("an object's outbox", { concurrency: true, timeout: 10 * SOON_MS }, () => {
  test("reports an absent member once and by name, and gives him the open request first when he returns", async (t) => {
    const team = ["user:ann", "user:ben"];
    await objects.call("desk", "start");
    const [ann, leaving] = await Promise.all(["ann", "ben"].map((user) => device(t, user, "desk")));
    await objects.call("desk", "order", team, "before");
    await leaving.shown("before");
    await (await ann.list.next()).approve();
    await eventually("the first reply", async () => (await leaving.posts()).some(isReply));
    await leaving.endpoint.close();

    // A request, an outcome and a reply each: more than the 256 uncertified posts that a conversation takes.
    const missed = keys("missed", 90);
    for (const key of missed) {
      await objects.call("desk", "order", team, key);
      await (await ann.list.next()).approve();
    }
    const log = () => objects.call("desk", "log");
    await eventually("all results", async () => (await log()).results.length > missed.length);
    await objects.call("desk", "order", team, "open");
    await ann.shown("open");
    await eventually("the report", async () => (await log()).errors.length > 0);

    const ben = await device(t, "ben", "desk");
    await ben.shown("open");
    await eventually("the end of catching up", () => !ben.list.get().isCatchingUp);
    const settled = ben.snapshots.filter(({ isCatchingUp }) => !isCatchingUp);
    assert.deepEqual(new Set(settled.map((one) => openKeys(one).join())), new Set(["open"]));

    await (await ben.list.next()).approve();
    await eventually("his result", async () => (await log()).results.includes("open approved"));
    const position = await eventually(
      "its certification",
      async () => (await ben.posts()).findIndex(isRequest("open")) + 1 || undefined,
    );
    assert.ok(position < missed.length, `the open request is post ${position}, so it has overtaken nothing`);
    const { errors } = await log();
    assert.equal(errors.length, 1, errors.slice(0, 3).join("\n"));
    assert.match(errors[0], /user:ben/);
  });

  test("refuses only the customer who has 100 open requests", async (t) => {
    const refund = (key, customer) => objects.call("till", "refund", "user:cleo", key, customer);
    for (const key of keys("greedy", 100)) await refund(key, "user:greedy");
    await assert.rejects(refund("one more", "user:greedy"), /user:greedy/);
    await refund("next", "user:modest");
    await (await device(t, "cleo", "till")).shown("next");
  });

  test("refuses only the customer who has used up a day's budget with large requests that he cancels", async (t) => {
    await objects.call("kiosk", "start");
    const clerk = await device(t, "kim", "kiosk");
    const refund = (key, customer) => objects.call("kiosk", "refund", "user:kim", key, customer, LARGE_BYTES);
    // Whoever is charged has room for two requests.
    for (const party of ["user:fickle", "user:kim"])
      await objects.call("kiosk", "setUsage", party, DAILY_BYTES - 2 * LARGE_POST_BYTES);
    const cancelMany = async () => {
      for (const key of keys("fickle", 4)) {
        await refund(key, "user:fickle");
        await clerk.shown(key);
        await objects.call("kiosk", "cancel", key);
      }
    };
    await assert.rejects(cancelMany, /user:fickle/);
    await refund("next", "user:modest");
    await clerk.shown("next");
    await eventually("the ends of the cancelled requests", () => openKeys(clerk.list.get()).join() === "next");
  });

  test("keeps to a user's daily budget when he adds devices after his large requests", async (t) => {
    const requests = keys("large", 4);
    const room = 10;
    await objects.call("bank", "start");
    await objects.call("bank", "setUsage", "user:max", DAILY_BYTES - room * LARGE_POST_BYTES);
    const devices = [await device(t, "max", "bank")];
    for (const key of requests) await objects.call("bank", "refund", "user:max", key, "user:max", LARGE_BYTES);
    for (const key of requests) await devices[0].shown(key);

    for (const name of keys("added", 4)) devices.push(await device(t, "max", "bank", name));
    for (const one of devices.slice(1)) await eventually("its hello", async () => (await one.posts()).length > 0);
    await eventually("the object's sleep", async () => (await objects.call("bank", "stored")).unclosed === 0);
    const sent = devices.flatMap(({ list }) => openKeys(list.get())).length;
    // A post is charged when it is stored, and each device may have one under way.
    assert.ok(
      sent > requests.length && sent < room + devices.length,
      `${sent} requests were posted, with room for ${room}`,
    );

    await objects.call("bank", "order", "user:mia", "another user's");
    await (await device(t, "mia", "bank")).shown("another user's");
  });
});
