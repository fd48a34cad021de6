// Tests what an `AgentObject` loads and sends when it wakes up, in workerd. Resets, and a lost webhook for a message,
// are covered in agent_object.test.mjs. The network link has no simulated latency, because these tests mostly wait for
// the agent's ten-second idle timeout.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Webhook } from "standardwebhooks";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { waitForReply, sendAndAwaitReply } from "../support/object_posts.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const eventually = (what, probe, pollMs = 250) => until(what, probe, 6 * DEFAULT_DEADLINE_MS, pollMs);

/** The limit on push subscriptions per agent: one for its invitations and four for conversations. */
const SUBSCRIPTIONS_MAX = 5;

const objects = Object.assign(new AgentObjects(), { credential: PROGRAM_KEY });
const backup = temporaryFolder();
let deployment;

before(async () => {
  const { url } = await objects.listen();
  const variables = {
    ...WITH_USERS,
    ...OPERATOR,
    CONCLAVE_PUSH_LOCAL_ORIGINS: url,
    CONCLAVE_LIMITS_FACTOR: 100,
    CONCLAVE_MAX_PUSH_TOPICS: SUBSCRIPTIONS_MAX,
  };
  deployment = await Deployment.start({ shards: 1, variables });
  await objects.start(deployment.url);
});
after(() => Promise.all([objects.stop(), deployment?.stop()]).finally(backup.remove));

async function device(t, user, storageName = user) {
  const credential = await loginToken(user);
  const endpoint = await Endpoint.open({ url: deployment.url, store: ":memory:", storageName, credential });
  t.after(() => endpoint.close());
  return endpoint;
}

/**
 * Waits until the agent has been opened more than `openings` times and has closed again with no alarm due within a
 * minute. Returns its log.
 */
function asleep(name, openings = 0) {
  const logIfAsleep = async () => {
    const log = await objects.call(name, "log");
    const { unclosed, alarm } = await objects.call(name, "stored");
    const isLater = alarm > Date.now() + 60_000;
    return log.openings > openings && unclosed === 0 && isLater && objects.call(name, "log");
  };
  // The agent takes ten seconds to go to sleep, so there is no point in polling more often.
  return eventually(`${name} to sleep`, logIfAsleep, 1_000);
}

/** Makes the agent send a post that stays uncertified because the recipient's device is offline. */
async function leaveUnfinished(t, name, user) {
  const absent = await device(t, user);
  await sendAndAwaitReply(absent, name, "goodbye");
  await absent.close();
  await objects.call(name, "say", absent.address, "are you there?");
}

describe("an AgentObject that sleeps and wakes", { concurrency: true, timeout: 12 * DEFAULT_DEADLINE_MS }, () => {
  test("publishes nothing on duplicate webhooks or maintenance, even with an uncertified post", async (t) => {
    await objects.call("idle", "start");
    await leaveUnfinished(t, "idle", "ann");
    const before = await asleep("idle");
    const { signingKey, keys } = await objects.call("idle", "stored");
    const topics = await objects.call("idle", "keys", "local", "push-topic");
    assert.equal(topics.length, 2);
    for (const [, topic] of [...topics, ...topics]) {
      const body = JSON.stringify({ topic: Buffer.from(topic, "base64url").toString("base64"), sequence_id: "1" });
      const time = new Date();
      const signature = new Webhook(Buffer.from(signingKey).toString("base64")).sign("id", time, body);
      const headers = {
        "webhook-id": "id",
        "webhook-timestamp": Math.floor(time / 1000),
        "webhook-signature": signature,
      };
      assert.equal((await fetch(`${objects.url}/idle/webhook`, { method: "POST", headers, body })).status, 204);
    }
    await objects.call("idle", "maintain", true);
    const { publishes, errors } = await asleep("idle", before.openings);
    assert.ok(before.publishes > 0);
    assert.deepEqual([publishes, errors], [before.publishes, []]);
    const stored = await objects.call("idle", "stored");
    assert.deepEqual(
      [stored.keys, stored.scrubbedAt > 0],
      [keys, true],
      "no webhook is pending, and the scrub has ended",
    );
  });

  test("forgets an unloaded conversation, keeping only its tombstone, and still serves the others", async (t) => {
    await objects.call("clerk", "start");
    const gone = await device(t, "fay");
    const other = await device(t, "gus");
    await sendAndAwaitReply(other, "clerk", "hello");
    await sendAndAwaitReply(gone, "clerk", "a diagnosis");
    await Promise.all(Array.from({ length: 70 }, (_, number) => gone.send("agent:clerk", `quiet ${number}`)));
    await gone.close();
    await objects.call("clerk", "say", gone.address, "an unfinished diagnosis");
    const { openings } = await asleep("clerk");
    const [[, , id]] = await objects.call("clerk", "keys", "summaries", gone.address);
    const traces = () => objects.call("clerk", "tablesWith", [id, gone.name, "diagnosis"]);
    assert.ok((await traces()).includes("certified_records"));
    const topics = () => objects.call("clerk", "keys", "local", "push-topic");
    const cards = () => objects.call("clerk", "keys", "local", `card\0\x02${gone.name}`);
    assert.deepEqual([(await topics()).length, (await cards()).length], [3, 1]);

    for (const address of [gone.address, gone.address, "agent:nobody"]) await objects.call("clerk", "forget", address);
    // The `local` table still mentions the device, because the app layer stores the user's device list there.
    assert.deepEqual([(await traces()).sort(), await cards()], [["local", "tombstones"], []]);
    await assert.rejects(objects.call("clerk", "say", gone.address, "again"), /was forgotten/);
    await assert.rejects(objects.call("clerk", "accept", gone.address), /was forgotten/);
    assert.deepEqual(await cards(), []);
    assert.deepEqual(await objects.call("clerk", "texts", gone.address), []);
    await sendAndAwaitReply(other, "clerk", "still there?");
    await asleep("clerk", openings);
    await objects.call("clerk", "maintain", true);
    const { errors } = await asleep("clerk", openings + 1);
    assert.deepEqual([errors, (await topics()).length], [[], 2]);

    // Also test `forget` on an endpoint that keeps all its conversations in memory and has unacknowledged messages.
    await other.forget("agent:clerk");
    const left = [other.conversations(), other.contacts(), Array.fromAsync(other.inbox())];
    assert.deepEqual(await Promise.all(left), [[], [], []]);
    await assert.rejects(other.send("agent:clerk", "hello"), { code: "forgotten", retryable: false });
    await assert.rejects(other.forget("user:fay"), { code: "invalid-address" });
  });

  test("wakes for a post whose device disconnects at once, and the device gets the reply on reconnect", async (t) => {
    await objects.call("bank", "start");
    const bea = await device(t, "bea");
    await sendAndAwaitReply(bea, "bank", "first");
    const { openings } = await asleep("bank");
    await bea.send("agent:bank", "in passing", { until: "stored" });
    await bea.close();
    await eventually("the wake", async () => (await objects.call("bank", "log")).openings > openings);
    await waitForReply(await device(t, "bea"), "bank", "in passing");
  });

  test("wakes for new users' posts at the push subscription limit, and reports the limit once", async (t) => {
    await objects.call("full", "start");
    const old = await Promise.all(
      Array.from({ length: SUBSCRIPTIONS_MAX - 1 }, (_, at) => device(t, "otto", `old-${at}`)),
    );
    await Promise.all(old.map((one, at) => sendAndAwaitReply(one, "full", `from ${at}`)));
    for (const one of old.slice(1)) await retireDevice(old[0], one.address);
    await Promise.all(old.map((one) => one.close()));
    await asleep("full");

    const nina = await device(t, "nina");
    const noah = await device(t, "noah");
    for (const one of [nina, noah]) {
      await sendAndAwaitReply(one, "full", "first");
      await asleep("full");
    }
    await sendAndAwaitReply(noah, "full", "wake up");
    // Neither Noah's subscription nor the maintenance sweep may evict Nina's subscription.
    await objects.call("full", "maintain");
    await asleep("full");
    await sendAndAwaitReply(nina, "full", "wake up");
    const { errors } = await objects.call("full", "log");
    assert.equal(errors.length, 1, errors.join("\n"));
    assert.match(errors[0], /no more push subscriptions/);
  });

  test("quarantines a damaged conversation only when it gets a post, and still serves the others", async (t) => {
    const cem = await device(t, "cem");
    const dana = await device(t, "dana");
    await objects.call("worn", "start");
    await Promise.all([cem, dana].map((one) => sendAndAwaitReply(one, "worn", "first")));
    await asleep("worn");
    await objects.call("worn", "damage", cem.address);
    await sendAndAwaitReply(dana, "worn", "second");
    const errors = async () => (await objects.call("worn", "log")).errors;
    assert.deepEqual(await errors(), []);
    await cem.send("agent:worn", "unheard", { until: "stored" });
    assert.match(
      await eventually("the report", async () => (await errors())[0]),
      new RegExp(`${cem.address} is quarantined`),
    );
    await sendAndAwaitReply(dana, "worn", "third");
  });
});

// CONV-J01
test("after a backend restore, an AgentObject resends pending work once and still wakes for posts", async (t) => {
  const emil = await device(t, "emil");
  await objects.call("old", "start");
  await leaveUnfinished(t, "old", "finn");
  const gone = await device(t, "gone");
  await gone.close();
  await objects.call("old", "say", gone.address, "a first post");
  await operate(deployment.url, "backup", backup.path);
  await sendAndAwaitReply(emil, "old", "not in the backup");
  await emil.close();
  let log = await asleep("old");
  await operate(deployment.url, "restore", backup.path);
  // Expect one publish for the catch-up request to Finn, and two for the first post. That post refers to the old Router
  // instance, so the object proposes it again, and then publishes its signature after reading the proposal back.
  for (const most of [1 + 2, 0]) {
    const { openings, publishes } = log;
    await objects.call("old", "maintain");
    log = await asleep("old", openings);
    assert.equal(log.publishes - publishes, most);
  }
  await sendAndAwaitReply(await device(t, "emil"), "old", "after the restore");
});
