// Tests when checkpoints are requested, and how they are stored, with a simulated engine, Registry and clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CallFailure, localStatus } from "../../backend/transport/status.ts";
import { RegistryService } from "../../backend/transport/protobuf.ts";
import { encode } from "../../backend/transport/wire.ts";
import { MemoryDatabase } from "../../hosts/memory_database.ts";
import { ConclaveError } from "../../rules/errors.ts";
import { Log } from "../../rules/log/log.ts";
import { sleep } from "../../time/timer.ts";
import { EventHub } from "../event_hub.ts";
import { Checkpointer } from "./checkpointer.ts";

const ANN = "agent:ann";
const BEN = "agent:ben";
const CY = "agent:cy";
const POSTS_MAX = 150;
const RESPONSE = { message: encode(RegistryService.method.checkpoint.output, { states: "{}", time: "now" }) };

/** A store with its histories. `open` starts a `Checkpointer` on it, as opening an endpoint does. */
function createWorld(t, lengths = {}) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const database = new MemoryDatabase().upgrade(1, ["local"], []);
  const world = { calls: [], warnings: [], respond: () => RESPONSE, isTrusted: () => true };
  let events, planned;
  const handle = {
    database: () => database,
    is_trusted_timestamp: (line) => world.isTrusted(line),
    async plan_checkpoint(address, from, posts) {
      if (address === world.damaged) throw new ConclaveError("corrupt", "a stored post is missing");
      const end = Math.min(posts, from + POSTS_MAX);
      planned = `${address.slice("agent:".length)} ${from}-${end}`;
      return from < end ? { agentIds: [], end, sha256: "", signed: [planned] } : null;
    },
  };
  const connection = { createRetryDelay: () => sleep, unary: async () => (world.calls.push(planned), world.respond()) };
  let stop = new AbortController();
  t.after(() => stop.abort());
  return Object.assign(world, {
    open({ isOnline = true } = {}) {
      stop.abort();
      stop = new AbortController();
      events = new EventHub({}, "a store", undefined, new Log({ warn: (line) => world.warnings.push(line) }));
      for (const [address, posts] of Object.entries(lengths)) events.onHistoryLength(address, posts, false);
      const checkpoints = new Checkpointer(handle, connection, events, stop.signal);
      if (isOnline) events.onOnline();
      return checkpoints;
    },
    goOnline: () => events.onOnline(),
    post: (address) => events.onHistoryLength(address, (lengths[address] = (lengths[address] ?? 0) + 1), true),
    /** Lets `ms` pass, and returns the calls since the last time. */
    async pass(ms = 0) {
      for (let passed = 0; passed <= ms; passed += 100) {
        if (passed > 0) t.mock.timers.tick(100);
        await new Promise(setImmediate);
      }
      return world.calls.splice(0);
    },
  });
}

const fail = (code) => () => Promise.reject(new CallFailure({ ...localStatus(code, "no"), isFromServer: true }));
const signedIn = ({ lines }) => lines.flatMap((line) => JSON.parse(line).signed);

test("a post gets a checkpoint at once, and the posts of the next second share one", async (t) => {
  const world = createWorld(t);
  world.open();
  world.post(ANN);
  assert.deepEqual(await world.pass(), ["ann 0-1"]);
  for (let posts = 0; posts < 9; posts += 1) {
    world.post(ANN);
    assert.deepEqual(await world.pass(100), []);
  }
  assert.deepEqual(await world.pass(100), ["ann 1-10"]);
  assert.deepEqual(await world.pass(5_000), []);
});

test("a flood cannot starve another conversation, and new posts go before an old backlog", async (t) => {
  const world = createWorld(t, { [CY]: 200 });
  world.open({ isOnline: false });
  for (let posts = 0; posts < 200; posts += 1) world.post(ANN);
  world.post(BEN);
  assert.deepEqual(await world.pass(1_000), []);
  world.goOnline();
  assert.deepEqual(await world.pass(9_000), ["ann 0-150", "ben 0-1", "ann 150-200", "cy 0-150", "cy 150-200"]);
});

test("steady posting cannot starve an old backlog, and a damaged conversation is not retried", async (t) => {
  const world = createWorld(t, { [BEN]: 1, [CY]: 1 });
  world.damaged = BEN;
  world.open();
  for (let seconds = 0; seconds < 9; seconds += 1) {
    world.post(ANN);
    if ((await world.pass(1_000)).includes("cy 0-1")) world.hasServed = true;
  }
  assert.deepEqual([world.hasServed, world.warnings.length], [true, 1]);
});

test("a failed call is retried quietly, and the next opening resumes at the watermark", async (t) => {
  const world = createWorld(t, { [ANN]: 2, [BEN]: 1 });
  world.open();
  assert.deepEqual(await world.pass(2_000), ["ann 0-2", "ben 0-1"]);
  world.respond = fail("unavailable");
  world.post(ANN);
  assert.deepEqual(await world.pass(1_500), ["ann 2-3", "ann 2-3"]);
  world.respond = () => RESPONSE;
  world.open();
  assert.deepEqual([await world.pass(3_000), world.warnings], [["ann 2-3"], []]);
});

test("a backend that signs no checkpoints is asked once, and is reported", async (t) => {
  const world = createWorld(t, { [ANN]: 1 });
  world.respond = fail("unimplemented");
  world.open();
  await world.pass();
  world.post(ANN);
  assert.deepEqual(await world.pass(5_000), []);
  assert.match(world.warnings.join(), /upgrade its backend/);
});

test("a response that does not verify is not stored, and a stored line that no longer does is not exported", async (t) => {
  const world = createWorld(t, { [ANN]: 200 });
  const checkpoints = world.open({ isOnline: false });
  world.isTrusted = () => false;
  await assert.rejects(checkpoints.catchUp(ANN, 1), { code: "registry-untrusted" });
  world.isTrusted = () => true;
  await checkpoints.catchUp(ANN, 200);
  assert.deepEqual(world.calls, ["ann 0-150", "ann 0-150", "ann 150-200"]);
  world.isTrusted = (line) => !line.includes("ann 0-");
  assert.deepEqual(signedIn(await checkpoints.lines(ANN, 149, 151)), ["ann 150-200"]);
});

test("the pages of a range have each checkpoint that lists one of its posts once, and no other", async (t) => {
  const world = createWorld(t, { [ANN]: 301, "agent:anna": 1 });
  const checkpoints = world.open({ isOnline: false });
  await checkpoints.catchUp("agent:anna", 1);
  await checkpoints.catchUp(ANN, 301);
  for (const [from, end, expected] of [
    [0, 301, ["ann 0-150", "ann 150-300", "ann 300-301"]],
    [149, 150, ["ann 0-150"]],
    [150, 300, ["ann 150-300"]],
    [299, 999, ["ann 150-300", "ann 300-301"]],
  ]) {
    const signed = [];
    for (let next = from; next < end; ) {
      const page = await checkpoints.lines(ANN, next, end);
      signed.push(...signedIn(page));
      ({ next } = page);
    }
    assert.deepEqual(signed, expected);
  }
});

test("closing does not wait for the pause, and leaves an old backlog alone", async (t) => {
  const world = createWorld(t, { [CY]: 200 });
  const checkpoints = world.open();
  await world.pass();
  world.post(ANN);
  await checkpoints.flush();
  assert.deepEqual(world.calls, ["ann 0-1"]);
});

test("forgetting a conversation deletes its checkpoints, including one that is still on its way", async (t) => {
  const world = createWorld(t, { [ANN]: 1 });
  const checkpoints = world.open();
  await world.pass(1_000);
  const response = Promise.withResolvers();
  world.respond = () => response.promise;
  world.post(ANN);
  assert.deepEqual(await world.pass(), ["ann 1-2"]);
  await checkpoints.forget(ANN);
  response.resolve(RESPONSE);
  assert.deepEqual([await world.pass(3_000), signedIn(await checkpoints.lines(ANN, 0, 2))], [[], []]);
});
