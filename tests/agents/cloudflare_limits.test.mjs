// Tests that the harness detects violations of Cloudflare's limits, and that agents running in the same Worker as their
// backend stay within those limits.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Endpoint, contentText, readFiles } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { scaled } from "../support/scale.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const MIB = 1 << 20;

/** A message count above Cloudflare's limit of 16 invocations in one call chain. */
const LONG_TALK = scaled(40);

const VARIABLES = {
  CONCLAVE_IDENTIFIER: "limits",
  CONCLAVE_ALLOW_ANONYMOUS: "true",
  CONCLAVE_FILES_ENABLED: "true",
  CONCLAVE_LIMITS_FACTOR: "100",
  CONCLAVE_REQUEST_LOGGER: "false",
};

async function start() {
  const objects = await new AgentObjects().listen();
  await objects.start(VARIABLES, "tests/support/agent_objects/with_backend.js");
  return objects;
}

describe("the harness that checks Cloudflare's limits", () => {
  let objects;
  before(async () => (objects = await start()));
  const check = () => objects.limits.check(async () => {});
  const fails = (pattern) => assert.rejects(check(), pattern);

  test("the CPU limit counts computation after an `await`, but not time spent waiting", {
    skip: process.platform !== "linux" && "only Linux shows a thread's CPU time",
  }, async () => {
    const own = await start();
    // The limit leaves a wide margin because the measurement is coarse: on a slow machine, the wait has been counted as
    // 186 ms of CPU time. The computation takes seconds on such a machine.
    own.limits.lower("cpuMs", 600);
    await own.call("patient", "wait", 1_000);
    await own.call("busy", "compute", 2e8);
    // The error names only the first event that exceeded a limit.
    await assert.rejects(own.stop(), /cpuMs is \d+ in compute of Agent busy, and may be 600/);
  });

  test("the limit check fails for a chain of 17 invocations", async () => {
    // The request to the Worker and the Worker's call to the object count as the first two invocations.
    await objects.call("top", "descend", 14);
    await check();
    await objects.call("top", "descend", 15);
    await fails(/depth is 17 in descend of Agent level 1, and may be 16/);
  });

  test("the subrequest limit is counted separately for each event", async () => {
    objects.limits.lower("subrequests", 20);
    for (let round = 0; round < 2; round += 1) await objects.call("caller", "callOthers", 20);
    await check();
    await objects.call("caller", "callOthers", 21);
    await fails(/subrequests is 21 in callOthers of Agent caller/);
  });

  test("the limit check fails for a row over 2 MB, and written rows are counted", async () => {
    await objects.call("writer", "writeRow", 1e6, 1e6);
    await objects.limits.take();
    await objects.call("writer", "writeRow", 1, 1);
    assert.equal((await objects.limits.take()).rowsWritten, 1);
    await check();
    await objects.call("writer", "writeRow", 1e6, 1e6 + 1);
    await fails(/rowBytes is 2000001 in writeRow of Agent writer/);
  });

  test("V8 terminates a Worker whose heap briefly exceeds 128 MB", async () => {
    const own = await start();
    try {
      assert.equal(await own.call("modest", "spike", 100e6), 100);
      await assert.rejects(own.call("greedy", "spike", 130e6));
    } finally {
      await assert.rejects(own.stop(), /heap out of memory/);
    }
  });

  test("`stop` fails if an isolate retains over 128 MB, and garbage does not count toward the limit", async () => {
    await objects.call("wasteful", "allocate", 200e6, false);
    await objects.limits.take();
    await check();
    await objects.call("greedy", "allocate", 130e6, true);
    await objects.limits.take();
    await assert.rejects(objects.stop(), /memoryBytes is \d+ in the isolate, and may be 128000000/);
  });
});

describe("agents that run in the same Worker as their backend", () => {
  let objects, alice;
  before(async () => {
    objects = await start();
    alice = await Endpoint.open({ url: `${objects.url}/conclave`, name: "alice", store: ":memory:" });
  });
  after(async () => {
    await alice?.close();
    await objects?.stop();
  });
  const eventually = (what, probe) => until(what, probe, 10 * DEFAULT_DEADLINE_MS, 250);

  test(`the invocation depth between two agents is no greater after ${LONG_TALK} messages than after 10`, async (t) => {
    for (const name of ["ping", "pong"]) await objects.call(name, "start");
    const depths = [];
    for (const [round, messages] of [10, LONG_TALK].entries()) {
      await objects.limits.take();
      await objects.call("ping", "say", "agent:pong", String(messages));
      // The agents take turns counting down to 1. Both starting numbers are even, so `ping` receives the last message.
      const ends = async () => (await objects.call("ping", "log")).handled.filter((text) => text === "1").length;
      await eventually("the last message", async () => (await ends()) > round);
      const counts = await objects.limits.take();
      t.diagnostic(`${messages} messages: ${JSON.stringify(counts)}`);
      depths.push(counts.depth);
    }
    assert.ok(depths[1] <= 8, `depth ${depths[1]}`);
    assert.ok(depths[1] <= depths[0], `depths ${depths}`);
  });

  test("an `AgentObject` transfers a 25 MiB file within the memory limit, and rejects a larger one", async (t) => {
    await objects.limits.take();
    assert.deepEqual(await objects.call("clerk", "transfer", [25 * MIB, MIB]), [25 * MIB, MIB]);
    t.diagnostic(`${(await objects.limits.take()).memoryBytes} bytes`);
    const rejection = /the file is 26214401 bytes, but the limit is 26214400/;
    await assert.rejects(objects.call("clerk", "transfer", [25 * MIB + 1]), rejection);
    const [file] = readFiles([await alice.attach(new Blob([new Uint8Array(25 * MIB)]))]);
    await objects.call("clerk", "download", file);
    t.diagnostic(`${(await objects.limits.take()).memoryBytes} bytes`);
  });

  test("each post is answered once even if the runtime terminates an invocation inside WebAssembly", async () => {
    const cut = async (who = "") => (await fetch(`${objects.url}/cut?${who}`)).json();
    const texts = () => Array.fromAsync(alice.history("agent:steady"), ({ content }) => contentText(content));
    const victims = ["steady", "shard-0"];
    await objects.call("steady", "start");
    for (const who of victims) {
      await cut(who);
      await alice.send("agent:steady", who);
      await eventually(`the reply to "${who}"`, async () => (await texts()).includes(`re: ${who}`));
    }
    assert.deepEqual(await cut(), victims);
    assert.deepEqual(await texts(), ["steady", "re: steady", "shard-0", "re: shard-0"]);
    // The agent has its own WebAssembly instance, so only the second termination destroys the backend's instance.
    assert.deepEqual(objects.log.match(/instance is lost: .*/g), [
      "instance is lost: the runtime terminated an invocation that was running in it",
    ]);
  });
});
