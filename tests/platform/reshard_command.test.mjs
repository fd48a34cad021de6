// Runs the `reshard` and `status` commands against a scripted deployment, to cover states that are too brief to catch
// in a real one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandRejection } from "../../apps/cli/operate/deployment_client.mjs";
import { reshard } from "../../apps/cli/operate/reshard.mjs";
import { reportStatus } from "../../apps/cli/operate/storage_commands.mjs";
import { TemporaryFailure } from "../../apps/cli/shared/failure.mjs";

/**
 * Runs `reshard 2` against a fake deployment with one shard, which reports a reshard in progress from the first step
 * until `abort-reshard`. Calls `step` for each `reshard` request, and `onAbort` for `abort-reshard`.
 */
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
      return { aborted: true };
    },
  };
  return reshard({ deployment: { call: async (command) => commands[command]() }, argument: "2", confirm() {} });
}

/** Simulates Ctrl-C by calling only the command's SIGINT listener, because the test runner has a listener too. */
const pressCtrlC = () => process.rawListeners("SIGINT").at(-1)();

/** The fake clock used by `runScript`. It never goes backwards, because `progress` remembers when it last printed. */
let nowMs = Date.now();

/**
 * Runs `reshard` against the scripted `steps`, each of which is a response or an error and takes `stepMs`. Returns the
 * command's result and the lines that it printed.
 */
async function runScript(context, steps, stepMs = 10_000) {
  const printed = context.mock.method(console, "error", () => {}).mock;
  nowMs = Math.max(nowMs, Date.now());
  context.mock.method(Date, "now", () => nowMs);
  const result = await run(() => {
    nowMs += stepMs;
    const step = steps.shift();
    return step instanceof Error ? Promise.reject(step) : step;
  }, assert.fail);
  return { ...result, lines: printed.calls.slice(3).map((call) => call.arguments[0]) };
}

const copied = (bytes) => ({ stage: "copying", bytes, id: "a" });
const outage = (length) => Array.from({ length }, () => new TemporaryFailure("cannot reach it"));

test("Ctrl-C aborts the reshard and keeps handling SIGINT, which npx sends twice", async (context) => {
  const onAbort = context.mock.fn();
  const others = process.listenerCount("SIGINT");
  const interrupted = run(() => {
    pressCtrlC();
    assert.equal(process.listenerCount("SIGINT"), others + 1, "the second signal would end the process");
    return { stage: "copying", bytes: 0, id: "a" };
  }, onAbort);
  await assert.rejects(interrupted, /interrupted. Nothing was changed/);
  assert.equal(onAbort.mock.callCount(), 1);
});

test("Ctrl-C is acknowledged immediately and only once while a step is still running", async (context) => {
  const printed = context.mock.method(console, "error", () => {}).mock;
  let answers;
  const interrupted = run(() => {
    printed.resetCalls();
    pressCtrlC();
    pressCtrlC();
    answers = printed.calls.map((call) => call.arguments[0]);
    return copied(0);
  });
  await assert.rejects(interrupted, /interrupted/);
  assert.deepEqual(answers, ["Stopping after the current step."]);
});

for (const [what, happen] of Object.entries({
  SIGHUP: () => assert.ok(process.emit("SIGHUP"), "the signal would end the process"),
  "a failed write to the terminal": () => process.stderr.emit("error", new Error("write EIO")),
}))
  test(`the reshard continues after ${what}`, async () => {
    const steps = [copied(0), { stage: "done" }];
    await run(() => {
      happen();
      return steps.shift();
    }, assert.fail);
    assert.deepEqual(steps, []);
  });

test("Ctrl-C stops retries during an outage, and suggests `abort-reshard` if the abort fails", async () => {
  const steps = [copied(0)];
  const step = () => {
    if (steps.length > 0) return steps.shift();
    pressCtrlC();
    throw new TemporaryFailure("cannot reach it");
  };
  const failed = run(step, () => assert.fail("shard-1 does not answer"));
  await assert.rejects(failed, /does not answer\n.*Run `abort-reshard` to abort it.$/);
});

test("Ctrl-C after the switch to the new shards reports that it is too late to abort", async () => {
  const step = () => {
    pressCtrlC();
    return { stage: "pruning", deleted: 0 };
  };
  await assert.rejects(run(step, assert.fail), /interrupted. It is too late to abort/);
});

test("`reshard` prints each stage and the time left, and does not count copying as paused time", async (context) => {
  const { lines, json } = await runScript(context, [
    copied(250),
    copied(500),
    { stage: "catching-up", changes: 3_000 },
    { stage: "catching-up", changes: 0 },
    { stage: "pruning", deleted: 1_200, pausedMs: 700 },
    { stage: "done" },
  ]);
  assert.deepEqual(lines, [
    "Copied 25 %",
    "Copied 50 %; about 20 s left",
    "Catching up; about 3,000 changed rows left",
    "Copying the last changes; publishes will pause at the end",
    "The new shards are serving; deleted 1,200 copied envelopes from the old ones",
    "Done",
  ]);
  assert.equal(json.pausedMs, 700);
});

test("`reshard` reports a long pause and includes the time between calls in its duration", async (context) => {
  const { lines, json } = await runScript(context, [
    { stage: "paused", changes: 9_000, pausedMs: 4_000 },
    { stage: "pruning", deleted: 0, pausedMs: 9_000 },
    { stage: "done" },
  ]);
  assert.equal(lines[0], "Publishes are paused; about 9,000 changed rows left");
  assert.equal(json.pausedMs, 14_000);
});

test("`reshard` retries outages shorter than an hour and excludes them from the time estimate", async (context) => {
  const steps = [copied(0), ...outage(59), copied(100), ...outage(59), copied(200), copied(300), { stage: "done" }];
  const { lines } = await runScript(context, steps, 60_000);
  assert.equal(lines[1], "Retrying for up to an hour: cannot reach it");
  assert.equal(lines.at(-2), "Copied 30 %; about 7 min left");
});

test("`reshard` fails after an outage of one hour", async (context) => {
  const failed = runScript(context, [copied(0), ...outage(60), { stage: "done" }], 60_000);
  await assert.rejects(failed, /cannot reach it\nRun this command again/);
});

test("when a reshard step is rejected, the error explains that the copied data is kept", async (context) => {
  const rejected = runScript(context, [copied(0), new CommandRejection("changes come too fast")]);
  await assert.rejects(rejected, /too fast\nPublishes are being served. The deployment keeps the copy for an hour/);
});

test("every reshard request includes `acceptPause`, and later ones include the reshard id", async () => {
  const found = { shards: 1, objects: [{ name: "shard-0", bytes: 1_000, reshardTo: 2 }] };
  const steps = [copied(0), { stage: "done" }];
  const requests = [];
  const call = async (command, request) => {
    if (command === "status") return found;
    requests.push(request);
    return steps.shift();
  };
  await reshard({ deployment: { call }, argument: "2", acceptPause: true });
  assert.deepEqual(
    requests,
    [undefined, "a"].map((id) => ({ shards: 2, acceptPause: true, id })),
  );
});

test("resuming a reshard that only has cleanup left says it is continuing and reports no pause", async (context) => {
  const printed = context.mock.method(console, "error", () => {}).mock;
  const found = { shards: 2, objects: [{ name: "shard-0", bytes: 1_000, reshardTo: 2 }] };
  const call = async (command) => (command === "status" ? found : { stage: "done" });
  const { json, text } = await reshard({ deployment: { call }, argument: "2" });
  assert.equal(printed.calls[0]?.arguments[0], "Continuing the reshard to 2 shards.");
  assert.equal(json.pausedMs, 0);
  assert.doesNotMatch(text, /paused/);
});

test("a different shard count after the switch is rejected with advice to finish the reshard", async () => {
  const found = { shards: 4, objects: [{ name: "shard-0", bytes: 1_000, reshardTo: 4 }] };
  const call = async (command) => (command === "status" ? found : assert.fail(command));
  await assert.rejects(reshard({ deployment: { call }, argument: "16" }), /run `reshard 4` first$/);
});

test("a different shard count during the copy is rejected with advice to finish or abort", async () => {
  const found = { shards: 1, objects: [{ name: "shard-0", bytes: 1_000, reshardTo: 64 }] };
  const call = async (command) => (command === "status" ? found : assert.fail(command));
  await assert.rejects(reshard({ deployment: { call }, argument: "4" }), /run `reshard 64` or `abort-reshard` first$/);
});

test("the time estimate ranges from the time for the largest shard to the time for all shards", async (context) => {
  const printed = context.mock.method(console, "error", () => {}).mock;
  const objects = [150e6, 300e6].map((bytes, index) => ({ name: `shard-${index}`, bytes }));
  const call = async (command) => (command === "status" ? { shards: 2, objects } : { stage: "done" });
  await reshard({ deployment: { call }, argument: "4", confirm() {} });
  assert.match(printed.calls[0].arguments[0], /about 60 s to 30 min\./);
});

test("`reshard` shows the total cost for all shards before asking for confirmation", async (context) => {
  const printed = context.mock.method(console, "error", () => {}).mock;
  const objects = [1.2e9, 2.4e9].map((bytes, index) => ({ name: `shard-${index}`, bytes }));
  const call = async (command) => (command === "status" ? { shards: 2, objects } : assert.fail(command));
  const confirm = () => Promise.reject(new Error("not confirmed"));
  await assert.rejects(reshard({ deployment: { call }, argument: "4", confirm }), /not confirmed/);
  assert.match(printed.calls.map((call) => call.arguments[0]).join("\n"), /130 million rows.* \$130 /);
});

test("after an interrupted abort, `status` warns about it and a new reshard needs confirmation", async () => {
  const objects = [{ name: "shard-0", state: "serving", bytes: 1_000, error: null, isAbortingReshard: true }];
  const found = { shards: 1, shardCapacityBytes: 1 << 20, error: null, objects, settings: [] };
  const deployment = { call: async (command) => (command === "status" ? found : assert.fail(command)) };
  assert.match(
    (await reportStatus({ deployment })).json.warnings.join(),
    /^a reshard is still being aborted.* will keep retrying$/,
  );
  const confirm = () => Promise.reject(new Error("not confirmed"));
  await assert.rejects(reshard({ deployment, argument: "64", confirm }), /not confirmed/);
});

test("`status` gives distinct warnings for the copy, pause and cleanup stages of a reshard", async () => {
  for (const [state, shards, warning] of [
    ["copying", 1, /^a reshard is copying/],
    ["paused", 1, /^a reshard has paused publishes/],
    ["pruning", 2, /cleaning up the old shards.* will finish on its own$/],
  ]) {
    const objects = [{ name: "shard-0", state, bytes: 1_000, error: null, reshardTo: 2 }];
    const found = { shards, shardCapacityBytes: 1 << 20, error: null, objects, settings: [] };
    assert.match((await reportStatus({ deployment: { call: async () => found } })).json.warnings.join(), warning);
  }
});

test("`status` warns that a full shard is rejecting new envelopes", async () => {
  const objects = [{ name: "shard-0", state: "serving", bytes: 1 << 20, error: null }];
  const found = { shards: 1, shardCapacityBytes: 1 << 20, error: null, objects, settings: [] };
  const { json } = await reportStatus({ deployment: { call: async () => found } });
  assert.deepEqual(json.warnings, ["shard-0 has used all of its 1.0 MiB and is rejecting new envelopes"]);
});
