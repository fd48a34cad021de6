// Tests when an `AgentObject` needs a successor (an agent with a new name) and how the successor takes over, in
// workerd. The tests run sequentially because one of them restarts the runtime.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { sendAndAwaitReply, texts } from "../support/object_posts.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const eventually = (what, probe) => until(what, probe, 4 * DEFAULT_DEADLINE_MS, 250);

const objects = new AgentObjects();
let deployment, ann;

before(async () => {
  const { url } = await objects.listen();
  const variables = { CONCLAVE_PUSH_LOCAL_ORIGINS: url, CONCLAVE_LIMITS_FACTOR: 100 };
  deployment = await Deployment.start({ shards: 1, variables });
  await objects.start(deployment.url, "tests/support/agent_objects/successors.js");
  ann = await Endpoint.open({ url: deployment.url, name: "ann", store: ":memory:" });
});
after(async () => {
  await ann?.close();
  await Promise.all([objects.stop(), deployment?.stop()]);
});

const callerOf = (object) => objects.call.bind(objects, object);

test("deploying a mistyped or taken agent name fails, and the existing agent keeps its history", async () => {
  const desk = callerOf("desk");
  await desk("start");
  await sendAndAwaitReply(ann, "desk", "before");
  await assert.rejects(desk("deploy", { name: "dsek" }), /add `previousNames: \["desk"\]`/);
  await assert.rejects(desk("deploy", { name: "desk-2", previousNames: ["dsek"] }), /agent is desk, not desk-2/);
  await assert.rejects(
    desk("deploy", { name: "ann", previousNames: ["desk"] }),
    /the name ann belongs to a key.*successor/,
  );
  assert.equal(await desk("deploy", {}), "agent:desk");
  assert.deepEqual((await desk("texts", ann.address)).slice(0, 1), ["before"]);
  await sendAndAwaitReply(ann, "desk", "after");
});

test("an agent that has a successor cannot reopen, and its store is deleted after 30 days", async () => {
  const till = callerOf("till");
  const successor = { name: "till-2", previousNames: ["till"] };
  await till("start");
  await sendAndAwaitReply(ann, "till", "old");
  assert.equal(await till("deploy", successor), "agent:till-2");
  assert.deepEqual(await till("texts", ann.address), []);
  await assert.rejects(till("deploy", {}), /till has a successor/);

  await till("deploy", successor);
  await sendAndAwaitReply(ann, "till-2", "new");
  assert.ok(await till("hasFirstStore"));
  await till("ageFormerStores");
  await eventually("the deletion", async () => !(await till("hasFirstStore")));
  await sendAndAwaitReply(ann, "till-2", "later");
});

test("an AgentObject restored from an older copy detects the rollback and stops until it is renamed", async (t) => {
  const relic = callerOf("relic");
  const copy = temporaryFolder();
  t.after(copy.remove);
  await relic("start");
  await sendAndAwaitReply(ann, "relic", "first");
  await objects.restart((state) => fs.cpSync(state, copy.path, { recursive: true }));
  await sendAndAwaitReply(ann, "relic", "second");
  objects.lost.add("/relic/webhook");
  await objects.restart((state) => {
    fs.rmSync(state, { recursive: true });
    fs.cpSync(copy.path, state, { recursive: true });
  });

  // Webhooks are being dropped, so the restored copy has not yet detected the rollback when the app asks it to send. It
  // may therefore still store this post.
  const stopped = /copy of this store has signed/;
  await relic("say", ann.address, "too early").catch((error) => assert.match(error.message, stopped));
  await eventually("the report", async () => (await relic("log")).errors.some((error) => stopped.test(error)));
  await assert.rejects(relic("say", ann.address, "still here"), stopped);
  objects.lost.delete("/relic/webhook");
  await relic("deploy", { name: "relic-2", previousNames: ["relic"] });
  await sendAndAwaitReply(ann, "relic-2", "third");
  assert.deepEqual(await texts(ann, "relic"), ["first", "re: first", "second", "re: second"]);
});
