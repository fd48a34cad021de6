// Runs the commands `reshard` and `status` against a scripted deployment, for the moments that a real one passes too quickly.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Refusal } from "../../apps/cli/operate/deployment.mjs";
import { reshard } from "../../apps/cli/operate/reshard.mjs";
import { status } from "../../apps/cli/operate/storage.mjs";

/** Runs `reshard 2` on one shard, which is paused from the first step until `abort-reshard`. `onAbort` hears that command. */
function run(step, onAbort = () => {}) {
  let reshardTo;
  const commands = {
    status: () => ({ shards: 1, objects: [{ name: "shard-0", bytes: 1_000, reshardTo }] }),
    reshard() {
      reshardTo = 2;
      return step();
    },
    "abort-reshard": () => {
      reshardTo = undefined;
      onAbort();
    },
  };
  return reshard({ deployment: { call: async (command) => commands[command]() }, argument: "2", confirm() {} });
}

test("Ctrl-C gives up, although npx sends the signal a second time", async (context) => {
  const onAbort = context.mock.fn();
  const others = process.listenerCount("SIGINT");
  const interrupted = run(() => {
    process.rawListeners("SIGINT").at(-1)();
    assert.equal(process.listenerCount("SIGINT"), others + 1, "the second signal would end the process");
    return { stage: "copying", bytes: 0, id: "a" };
  }, onAbort);
  await assert.rejects(interrupted, /interrupted. Nothing was changed/);
  assert.equal(onAbort.mock.callCount(), 1);
});

for (const [what, happen] of Object.entries({
  SIGTERM: () => process.emit("SIGTERM"),
  SIGHUP: () => process.emit("SIGHUP"),
  "a failed write to the terminal": () => process.stderr.emit("error", new Error("write EIO")),
}))
  test(`${what} gives up too`, async (context) => {
    const onAbort = context.mock.fn();
    const stages = ["copying", "done"];
    const interrupted = run(() => {
      happen();
      return { stage: stages.shift(), bytes: 0, id: "a" };
    }, onAbort);
    await assert.rejects(interrupted, /interrupted. Nothing was changed/);
    assert.equal(onAbort.mock.callCount(), 1);
  });

test("if giving up fails, the advice is to give up again", async () => {
  const step = () => process.emit("SIGTERM") && { stage: "copying", bytes: 0, id: "a" };
  const failed = run(step, () => assert.fail("shard-1 does not answer"));
  await assert.rejects(failed, /does not answer\n.*Run `abort-reshard` to give up.$/);
});

test("it shows how much is copied, how long the rest will take, and how much is deleted", async (context) => {
  const printed = context.mock.method(console, "error", () => {}).mock;
  let nowMs = Date.now();
  context.mock.method(Date, "now", () => nowMs);
  const steps = [250, 500].map((bytes) => ({ stage: "copying", bytes }));
  steps.push({ stage: "pruning", deleted: 1_200 }, { stage: "done" });
  await run(() => {
    nowMs += 10_000;
    return steps.shift();
  });
  const lines = printed.calls.map((call) => call.arguments[0]).join("\n");
  assert.match(lines, /Copied 25 %\n.*Copied 50 %; about 20 s left\n.*served again.*\nDeleted 1,200 /);
});

test("a first step that is refused after it has paused shard 0 says so", async () => {
  const refused = run(() => Promise.reject(new Refusal("shard-1: a backup or a restore has not finished")));
  await assert.rejects(refused, /Publishes may still be paused/);
});

test("a run that only finishes the deletion reports no pause", async () => {
  const found = { shards: 2, objects: [{ name: "shard-0", bytes: 1_000, reshardTo: 2 }] };
  const call = async (command) => (command === "status" ? found : { stage: "done" });
  const { json, text } = await reshard({ deployment: { call }, argument: "2" });
  assert.equal(json.pausedMs, 0);
  assert.doesNotMatch(text, /paused/);
});

test("another count than that of the unfinished reshard gets one piece of advice", async () => {
  const found = { shards: 4, objects: [{ name: "shard-0", bytes: 1_000, reshardTo: 4 }] };
  const call = async (command) => (command === "status" ? found : assert.fail(command));
  await assert.rejects(reshard({ deployment: { call }, argument: "16" }), /run `reshard 4` first$/);
});

test("the shortest pause is that of the largest shard, and the longest that of all together", async (context) => {
  const printed = context.mock.method(console, "error", () => {}).mock;
  const objects = [150e6, 300e6].map((bytes, index) => ({ name: `shard-${index}`, bytes }));
  const call = async (command) => (command === "status" ? { shards: 2, objects } : { stage: "done" });
  await reshard({ deployment: { call }, argument: "4", confirm() {} });
  assert.match(printed.calls[0].arguments[0], /about 20 s to 5 min,/);
});

test("after an abort that broke off, status says so, and a new reshard asks first", async () => {
  const objects = [{ name: "shard-0", state: "serving", bytes: 1_000, error: null, isAbortingReshard: true }];
  const found = { shards: 1, shardCapacityBytes: 1 << 20, error: null, objects, settings: [] };
  const deployment = { call: async (command) => (command === "status" ? found : assert.fail(command)) };
  assert.match(
    (await status({ deployment })).json.warnings.join(),
    /^giving up a reshard has not finished.* keeps trying$/,
  );
  const confirm = () => Promise.reject(new Error("not confirmed"));
  await assert.rejects(reshard({ deployment, argument: "64", confirm }), /not confirmed/);
});

test("status says that a full shard refuses envelopes", async () => {
  const objects = [{ name: "shard-0", state: "serving", bytes: 1 << 20, error: null }];
  const found = { shards: 1, shardCapacityBytes: 1 << 20, error: null, objects, settings: [] };
  const { json } = await status({ deployment: { call: async () => found } });
  assert.deepEqual(json.warnings, ["shard-0 has used all of its 1.0 MiB, and refuses new envelopes"]);
});
