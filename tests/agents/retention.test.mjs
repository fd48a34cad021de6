// Tests that conversations continue after the retention period, although a member has left a post unfinished. The
// starter's Worker and all endpoints first run 93 days in the past. Then the Worker restarts in the present, and its
// sweep deletes what has expired.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { contentText, Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { countOnDisk } from "../support/disk.mjs";
import { setClockBack } from "../support/backdated_worker.mjs";
import { until } from "../support/until.mjs";

/** The default retention period, the day that the sweep adds to it, and two days more. */
const AGO_MS = 93 * 86_400_000;
const ASSISTANT = "agent:assistant";
/**
 * Too long for the backend to keep a resend of its proposal merely because that is the newest envelope of the topic.
 */
const UNREAD = "unread ".repeat(500).trim();
const ENVELOPES = "SELECT count(*) FROM envelope";

const objects = new AgentObjects();
const folder = temporaryFolder();
const call = (...args) => objects.call("assistant", ...args);

function startWorker(clockBackMs) {
  const variables = {
    STAND_IN_LOGIN: "local",
    CONCLAVE_IDENTIFIER: "starter.example.org",
    CONCLAVE_REGISTRY_POLICY: "token",
    CLOCK_BACK_MS: String(clockBackMs),
  };
  return objects.start(variables, "tests/agents/retention_worker.js", "Assistant");
}

/** Opens a user's only device. */
function open(user) {
  const headers = { cookie: `stand-in-user=${user}@example.org` };
  return Endpoint.open({ url: `${objects.url}/conclave`, store: path.join(folder.path, user), headers });
}

/** Stores a post, and waits until the device has done all that it can without the other members. */
async function write(device, address, text) {
  await device.send(address, text, { until: "stored" });
  await device.waitUntilIdle({});
}

/** Waits until a device has certified `count` posts, and returns their texts. */
function textsOf(device, address, count) {
  return until(`${device.name} to certify ${count} posts`, async () => {
    const { entries } = await device.history(address);
    return entries.length === count && entries.map(({ content }) => contentText(content));
  });
}

/** Ann's second post is unread. Returns the test of the present, in which `first` writes before the other returns. */
async function leavePair(first) {
  const users = [`pair-${first}-ann`, `pair-${first}-ben`];
  await using ann = await open(users[0]);
  await using ben = await open(users[1]);
  await ann.send(ben.address, "hello");
  await textsOf(ben, ann.address, 1);
  await ben.close();
  await write(ann, ben.address, UNREAD);
  const addresses = [ann.address, ben.address];
  if (first === "ben") {
    users.reverse();
    addresses.reverse();
  }
  return async () => {
    await using early = await open(users[0]);
    await write(early, addresses[1], "back");
    await early.close();
    await using late = await open(users[1]);
    await write(late, addresses[0], "me too");
    await using again = await open(users[0]);
    const texts = await textsOf(again, addresses[1], 4);
    // The last two posts may have crossed.
    assert.deepEqual([...texts.slice(0, 2), ...texts.slice(2).sort()], ["hello", UNREAD, "back", "me too"]);
    assert.deepEqual(await textsOf(late, addresses[0], 4), texts);
  };
}

/**
 * Ann's last post has only her own signature and Ben's. Cem has not read it, and Dana has also missed the three posts
 * before it. Returns the test of the present, in which the member with the index `first` writes before the others
 * return.
 */
async function leaveGroup(first) {
  const users = ["ann", "ben", "cem", "dana"].map((name) => `group-${first}-${name}`);
  const devices = await Promise.all(users.map(open));
  const [ann, ben, cem, dana] = devices;
  const group = `group:${devices
    .map(({ name }) => name)
    .sort()
    .join()}`;
  try {
    await ann.send(group, "hello");
    await textsOf(dana, group, 1);
    await dana.close();
    for (const text of ["one", "two", "three"]) await ben.send(group, text);
    await textsOf(cem, group, 4);
    await cem.close();
    await write(ann, group, UNREAD);
    await ben.waitUntilIdle({});
  } finally {
    await Promise.all(devices.map((device) => device.close()));
  }
  return async () => {
    await using returned = new AsyncDisposableStack();
    const early = returned.use(await open(users[first]));
    await write(early, group, "back");
    // Cem and Dana return before Ann and Ben, who could otherwise send them the proposal again.
    const members = [early];
    for (const user of users.toSpliced(first, 1).reverse()) {
      members.push(returned.use(await open(user)));
      await members.at(-1).waitUntilIdle({});
    }
    for (const member of members)
      assert.deepEqual(await textsOf(member, group, 6), ["hello", "one", "two", "three", UNREAD, "back"]);
  };
}

/** The assistant's reply is unread. Returns the test of the present, in which `first` writes first. */
async function leaveAssistant(first) {
  const user = `customer-${first}`;
  await using device = await open(user);
  await call("hold");
  await device.send(ASSISTANT, "one word more");
  await call("whenHeld");
  await device.close();
  await call("release");
  await until("the assistant to sign its reply", () => call("hasSignedReplyTo", device.address));
  return async () => {
    if (first === "assistant") await call("write", device.address, "Are you still there?");
    await using returned = await open(user);
    await returned.send(ASSISTANT, "back", { until: "stored" });
    const texts = await textsOf(returned, ASSISTANT, first === "assistant" ? 5 : 4);
    assert.match(texts[1], /your 3 words/);
    assert.match(texts.at(-1), /your word\./);
  };
}

/** Each case is set up in the past, and returns what to do in the present. */
const CASES = {
  "a pair continues if the reader writes first": () => leavePair("ben"),
  "a pair continues if the author writes first": () => leavePair("ann"),
  "a group of four continues if the author writes first": () => leaveGroup(0),
  "a group of four continues if a member that has not read the last post writes first": () => leaveGroup(2),
  "a group of four continues if a member that is far behind writes first": () => leaveGroup(3),
  "the starter's assistant continues if the user writes first": () => leaveAssistant("user"),
  "the starter's assistant continues if it writes first": () => leaveAssistant("assistant"),
};
const continuations = new Map();

before(async () => {
  await objects.listen();
  await startWorker(AGO_MS);
  const restoreClock = setClockBack(AGO_MS);
  try {
    await call("start");
    for (const [name, leave] of Object.entries(CASES)) continuations.set(name, await leave());
  } finally {
    restoreClock();
  }
  const stored = countOnDisk(objects.state, ENVELOPES);
  await startWorker(0);
  const isDue = `SELECT count(*) FROM retention WHERE due_ms < ${Date.now()}`;
  await until("the sweep to finish", () => countOnDisk(objects.state, isDue) === 0);
  assert.ok(countOnDisk(objects.state, ENVELOPES) < stored / 2, "most envelopes have expired");
});
after(() => objects.stop().finally(() => folder.remove()));

describe("after the retention period", { concurrency: true }, () => {
  for (const name of Object.keys(CASES)) test(name, () => continuations.get(name)());
});
