// Tests for whom a thread says that it waits.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Overview } from "../../target/client-package/dist/rules/threads/overview.js";
import { waitingFor } from "../../target/client-package/dist/rules/threads/waiting.js";
import { hashFor } from "../support/unsigned_messages.mjs";

const NOW = 100_000;
const [GROUP, KEY] = ["group:ann,ben,shop", hashFor("message")];
const ACTIVE = [{ user: "user:lee", state: "active" }];
const row = (status, ageMs, fields) => ({ kind: "post", key: "own", mine: true, status, at: NOW - ageMs, ...fields });

/** As the program `shop` sees it. Lee has certified no message. */
function waiting(thread, rows, devices = [], stalls = []) {
  const inventory = {
    conversations: [{ address: GROUP }, { address: "agent:lee-lost" }],
    state: { posts: [], recoveries: [], stalls },
    ...{ outgoing: [], invitations: [], contacts: [], fullSenders: [] },
  };
  const overview = new Overview(inventory, "agent:shop", undefined, new Map([["agent:lee-lost", "user:lee"]]));
  return waitingFor(thread, { rows, devices, lacking: new Map([[KEY, ["user:lee"]]]) }, overview, NOW);
}

const NOBODY = { members: [], changesInMs: Infinity };

test("a thread names a member when a sent row is five seconds old, also at once after an opening", () => {
  for (const key of [KEY, "own"]) {
    const after = (status, ageMs) => waiting("user:lee", [row(status, ageMs, { key })], ACTIVE);
    assert.deepEqual(after("sent", 4_000), { members: [], changesInMs: 1_000 });
    assert.deepEqual(after("sent", 5_000), { ...NOBODY, members: ["user:lee"] });
    for (const status of ["waiting", "certified", "failed"]) assert.deepEqual(after(status, 9_000), NOBODY, status);
  }
});

test("a user without an active device is named at once, and nobody for a received message", () => {
  for (const devices of [[], [{ user: "user:lee", state: "retired" }]])
    assert.deepEqual(waiting("user:lee", [row("waiting", 0, { key: KEY })], devices).members, ["user:lee"]);
  assert.deepEqual(waiting("user:lee", [row("sent", 9_000, { key: hashFor("theirs"), mine: false })], ACTIVE), NOBODY);
});

test("a group names those who have not signed a post, and then those who have not stored it", () => {
  const absent = (progress) => waiting(GROUP, [row("sent", 9_000, { progress })]).members;
  assert.deepEqual(absent({ stage: "proposed", signedBy: ["agent:ann"], storedBy: [] }), ["agent:ben"]);
  assert.deepEqual(absent({ stage: "stored", signedBy: ["agent:ann", "agent:ben"], storedBy: ["agent:ben"] }), [
    "agent:ann",
  ]);
});

test("a stall counts in a group, and not in the conversation with a user's lost device", () => {
  const stall = (address, ...missing) => ({ address, waits: { missing } });
  const stalls = [stall(GROUP, "agent:ann", "agent:shop"), stall("agent:lee-lost", "agent:lee-lost")];
  assert.deepEqual(waiting(GROUP, [], [], stalls).members, ["agent:ann"]);
  assert.deepEqual(waiting("user:lee", [], ACTIVE, stalls), NOBODY);
});
