// Tests the state snapshot that a new reader of an endpoint's events receives first. Needs no browser.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { START_EVENT, LiveStateCache } from "./live_state_cache.ts";
import { EventDispatcher } from "../endpoint/events.ts";
import { StorageUseMonitor } from "./storage_use.ts";
import { ConclaveError } from "../rules/errors.ts";

const ADDRESS = "agent:bob";
const online = { kind: "connection", state: "online", since: 1, detail: null, nextAttemptAt: null };
const recovery = { kind: "recovery", address: ADDRESS, waitingFor: { phase: "catch-up", missing: [ADDRESS] } };
const stall = { kind: "stall", address: ADDRESS, waitingFor: { for: "votes", missing: [ADDRESS] } };
const unavailable = { kind: "conversation", address: ADDRESS, state: "unavailable", detail: "because" };
const post = (stage) => ({ kind: "post", address: ADDRESS, author: "agent:alice", postId: "pst_1", stage });

describe("LiveStateCache", () => {
  test("the cache keeps the latest event for each subject and drops subjects that have been resolved", () => {
    const live = new LiveStateCache();
    for (const event of [online, unavailable, recovery, stall, post("recorded"), post("stored")]) {
      assert.deepEqual(live.apply(event), [event]);
    }
    assert.deepEqual(live.currentEvents(), [online, unavailable, recovery, stall, post("stored")]);
    assert.deepEqual(live.state(), {
      connection: online,
      role: "waiting",
      storage: undefined,
      push: undefined,
      keyChanges: [],
      limits: [],
      conversations: [unavailable],
      recoveries: [recovery],
      invitations: [],
      quotas: [],
      stalls: [stall],
      posts: [post("stored")],
      previews: [],
    });
    live.apply(post("certified"));
    live.apply({ ...unavailable, state: "ready", detail: null });
    live.apply({ ...recovery, waitingFor: null });
    live.apply({ ...stall, waitingFor: null });
    assert.deepEqual(live.currentEvents(), [online]);
  });

  test("invitation, quota and member-full states are cleared when another tab takes over", () => {
    const live = new LiveStateCache();
    const invitation = { kind: "invitation", address: ADDRESS, isWaiting: true };
    const quota = { kind: "quota", address: ADDRESS, usedUpBy: ADDRESS };
    const full = ["agent:bob", "agent:carol"].map((member) => ({
      kind: "member-full",
      address: ADDRESS,
      member,
      isFull: true,
    }));
    for (const event of [invitation, quota, ...full]) live.apply(event);
    const ends = [
      { ...invitation, isWaiting: false },
      { ...quota, usedUpBy: null },
      ...full.map((event) => ({ ...event, isFull: false })),
    ];
    assert.deepEqual(live.apply(START_EVENT), [...ends, { kind: "missed" }]);
  });

  test("store change events are forwarded but not cached", () => {
    const live = new LiveStateCache();
    for (const change of [{ kind: "value", key: "k" }, { kind: "acknowledgment", ids: ["1"] }, { kind: "contacts" }])
      assert.deepEqual([live.apply(change), live.currentEvents()], [[change], []]);
  });

  test("the cache resets and ends pending recoveries and stalls when another tab takes over", () => {
    const live = new LiveStateCache();
    for (const event of [online, unavailable, recovery, stall, post("stored")]) live.apply(event);
    assert.deepEqual(live.apply(START_EVENT), [
      { ...recovery, waitingFor: null },
      { ...stall, waitingFor: null },
      { kind: "missed" },
    ]);
    assert.deepEqual(live.currentEvents(), []);
    assert.equal(live.state().connection.state, "connecting");
  });
});

describe("StorageUseMonitor", () => {
  test("storage is reported as full after a `quota-exceeded` error or an error caused by one", () => {
    const pressures = [];
    const use = new StorageUseMonitor({}, "a store", ({ pressure }) => pressures.push(pressure));
    const rejected = new ConclaveError("quota-exceeded", "no room");
    use.onFailure(new ConclaveError("closed", "gone"));
    use.onFailure(rejected);
    use.onFailure(new ConclaveError("persistence-failed", "not stored", { cause: rejected }));
    assert.deepEqual(pressures, ["full", "full"]);
  });
});

describe("the content of an uncertified post", () => {
  const content = [{ type: "data", value: { "": { "": 0 } } }];

  /** Returns the post both as an event reader receives it and as it appears in the state. */
  async function reported(isLazy) {
    const watch = (watcher) => watcher([{ ...post("sent"), content: JSON.stringify(content) }]);
    const client = { watch, log: { isEnabled: () => false }, closed: new Promise(() => {}) };
    const events = new EventDispatcher(client, ADDRESS, isLazy);
    const posts = [(await events.read().next()).value, ...events.state().posts];
    const expected = { ...post("sent"), content };
    assert.deepEqual(posts, [expected, expected]);
    return posts;
  }

  test("an uncertified post's content is parsed on every access in lazy mode (Durable Objects)", async () => {
    for (const event of await reported(true)) assert.notEqual(event.content, event.content);
  });

  test("an uncertified post's content is parsed once and shared when lazy mode is off", async () => {
    const [event, kept] = await reported(false);
    assert.equal(event.content, kept.content);
  });
});

test("full storage replaces the network as the reason for being offline, but not a retirement", () => {
  const reasonAfter = (first) => {
    const live = new LiveStateCache();
    for (const reason of [first, "storage-full"]) live.apply({ kind: "connection", state: "offline", reason });
    return live.state().connection.reason;
  };
  assert.deepEqual(["network", "retired"].map(reasonAfter), ["storage-full", "retired"]);
});
