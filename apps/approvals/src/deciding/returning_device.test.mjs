// What a device does when it returns: whether it says hello, in which order it stores posts, and whether its list is catching up.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Greeter } from "./greeter.ts";
import { PostStack } from "./post_stack.ts";
import { CatchUpState, PATIENCE_MS } from "./rules/catch_up_state.ts";
import { needsHello } from "./rules/hello.ts";
import { LIMITS } from "../../../../web-client/ts/rules/limits.ts";
import { DAY_MS } from "../../../../web-client/ts/rules/util/time.ts";

const ONLINE = { state: "online", since: 2 };

/** Returns a function that updates one state. `backlog` is the range of the shop's uncertified posts. */
function catchUpState() {
  const state = new CatchUpState(LIMITS);
  return ({ backlog: [from, to] = [0, 0], now = 0, ...facts } = {}) => {
    const posts = Array.from({ length: to - from }, (_, index) => `post ${from + index}`);
    const backlogs = new Map(posts.length > 0 ? [["agent:shop", posts]] : []);
    const isCatchingUp = state.update({ connection: ONLINE, untaken: 0, isExpecting: false, backlogs, ...facts }, now);
    assert.equal(state.pollMs(now) < Infinity, isCatchingUp);
    return isCatchingUp;
  };
}

test("a list catches up until it has connected, read and stored, and a single new request does not restart that", () => {
  const at = catchUpState();
  assert.ok(at({ connection: { state: "connecting", since: 1 } }));
  assert.ok(at({ isExpecting: true }));
  assert.ok(at({ untaken: 1 }));
  assert.ok(!at());
  assert.ok(!at({ isExpecting: true, untaken: 1, backlog: [0, 1] }));
  assert.ok(at({ untaken: 20 }), "a burst");
  assert.ok(!at());
  assert.ok(at({ connection: { state: "online", since: 3 }, isExpecting: true }), "a new connection");
});

test("after a long backlog, a list catches up until five posts are certified and no new one has come", () => {
  const at = catchUpState();
  assert.ok(at({ backlog: [0, 64] }));
  assert.ok(at({ backlog: [4, 64] }));
  assert.ok(at({ backlog: [5, 65] }));
  assert.ok(at({ backlog: [9, 65] }));
  assert.ok(!at({ backlog: [10, 65] }));
});

test("a list does not catch up while it is offline, or for an asker that stays away", () => {
  const waiting = { backlog: [0, 64], isExpecting: true };
  assert.ok(!catchUpState()({ ...waiting, connection: { state: "offline", since: 1 } }));
  const at = catchUpState();
  assert.ok(at(waiting));
  assert.ok(at({ ...waiting, now: PATIENCE_MS - 1 }));
  assert.ok(!at({ ...waiting, now: PATIENCE_MS }));
  assert.ok(!at({ ...waiting, now: PATIENCE_MS + 1 }));
  assert.ok(at({ backlog: [1, 65], now: 2 * PATIENCE_MS }), "the asker is back");
});

test("a device says hello at first, after 30 days, and after five others were opened", () => {
  const opened = (...times) => times.map((openedAt) => ({ openedAt }));
  assert.ok(needsHello(100, undefined, opened(100)));
  assert.ok(!needsHello(100, 50, opened(10, 20, 51, 52, 53, 54, 100)));
  assert.ok(needsHello(100, 50, opened(51, 52, 53, 54, 55, 100)));
  assert.ok(!needsHello(49 + 30 * DAY_MS, 50, []));
  assert.ok(needsHello(50 + 30 * DAY_MS, 50, []));
});

test("a hello waits until the Registry knows that the device is open, and the rule is applied again a day later", async () => {
  const report = Promise.withResolvers();
  const stored = Promise.withResolvers();
  const keys = [];
  const delays = [];
  const endpoint = {
    address: "agent:laptop",
    user: "user:dana",
    now: () => 7,
    checkedNow: async () => 7,
    state: { connection: ONLINE },
    clock: { startTimer: (_, delayMs) => void delays.push(delayMs) },
    userRegistry: { reportedOpen: () => report.promise },
    values: { get: async () => undefined, put: async () => stored.resolve() },
  };
  const writer = { writeOnce: async (_, key) => ({ postId: keys.push(key) }) };
  new Greeter(endpoint, writer, ["agent:shop"]).greet();
  await new Promise(setImmediate);
  assert.deepEqual(keys, []);
  report.resolve([{ agent: "agent:laptop", openedAt: 7 }]);
  await stored.promise;
  assert.deepEqual(keys, ["approvals hello 7"]);
  assert.deepEqual(delays, [86_402_000]);
});

test("posts are stored newest first once their conversation is read, and also if it is never read to its end", async () => {
  for (const readAt of [100, Infinity]) {
    let now = 0;
    const stack = new PostStack({
      state: { connection: ONLINE },
      clock: { monotonic: () => now, sleepOrThrow: async (ms) => void (now += ms) },
      readState: async () => (now < readAt ? "behind" : "complete"),
    });
    const stored = [];
    for (const post of ["request", "outcome", "open"]) stack.push("agent:shop", async () => stored.push([post, now]));
    await stack.drained(() => true);
    const time = Math.min(readAt, 2_000);
    assert.deepEqual(stored, [
      ["open", time],
      ["outcome", time],
      ["request", time],
    ]);
  }
});
