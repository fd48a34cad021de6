// Tests that conversations continue after the retention period, even if a member left a post uncertified. The starter's
// Worker and all endpoints first run 93 days in the past. The Worker then restarts in the present, and its sweep
// deletes the expired envelopes.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { contentText, Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { countOnDisk } from "../support/disk.mjs";
import { setClockBack } from "../support/past_clock.mjs";
import { until } from "../support/until.mjs";
import { waitUntilIdle } from "../support/internals.mjs";

/**
 * How far the clock is set back: the default retention period, plus the day that the sweep adds to it, plus two more
 * days.
 */
const AGO_MS = 93 * 86_400_000;
const ASSISTANT = "agent:assistant";
/**
 * The text of the unread post. The backend retains a topic's newest envelope only if it is small, so this text is long
 * enough for its resent proposal to expire.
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
  await waitUntilIdle(device);
}

/** Waits until a device has `count` certified posts, and returns their texts. */
function textsOf(device, address, count) {
  return until(`${device.name} to certify ${count} posts`, async () => {
    const { entries } = await device.history(address);
    return entries.length === count && entries.map(({ content }) => contentText(content));
  });
}

/**
 * Sets up a two-member conversation in which Ben has not read Ann's second post. Returns the test to run in the
 * present, in which `first` sends a post before the other member reconnects.
 */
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
    // The last two posts may have been certified in either order.
    assert.deepEqual([...texts.slice(0, 2), ...texts.slice(2).sort()], ["hello", UNREAD, "back", "me too"]);
    assert.deepEqual(await textsOf(late, addresses[0], 4), texts);
  };
}

/**
 * Sets up a group in which only Ann and Ben have signed Ann's last post. Cem has not read it, and Dana has also missed
 * the three posts before it. Returns the test to run in the present, in which the member at index `first` sends a post
 * before the others reconnect.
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
    await waitUntilIdle(ben);
  } finally {
    await Promise.all(devices.map((device) => device.close()));
  }
  return async () => {
    await using returned = new AsyncDisposableStack();
    const early = returned.use(await open(users[first]));
    await write(early, group, "back");
    // Cem and Dana reconnect before Ann and Ben, who could otherwise resend the proposal to them.
    const members = [early];
    for (const user of users.toSpliced(first, 1).reverse()) {
      members.push(returned.use(await open(user)));
      await waitUntilIdle(members.at(-1));
    }
    for (const member of members)
      assert.deepEqual(await textsOf(member, group, 6), ["hello", "one", "two", "three", UNREAD, "back"]);
  };
}

/**
 * Sets up a conversation in which the user has not read the assistant's reply. Returns the test to run in the present,
 * in which `first` sends the next post.
 */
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

/** The test cases by name. Each function does its setup in the past and returns the test to run in the present. */
const CASES = {
  "a two-member conversation resumes if the recipient of the unread post sends first": () => leavePair("ben"),
  "a two-member conversation resumes if the author of the unread post sends first": () => leavePair("ann"),
  "a group of four resumes if the author of the last post sends first": () => leaveGroup(0),
  "a group of four resumes if a member who missed the last post sends first": () => leaveGroup(2),
  "a group of four resumes if a member who missed several posts sends first": () => leaveGroup(3),
  "a conversation with the starter's assistant resumes if the user sends first": () => leaveAssistant("user"),
  "a conversation with the starter's assistant resumes if the assistant sends first": () => leaveAssistant("assistant"),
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
