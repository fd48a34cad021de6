// When an `AgentObject` needs a successor, and how that takes over, in workerd. One test restarts the runtime, so they
// run one after the other.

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

test("a mistyped or taken name opens no successor, and the agent goes on with its history", async () => {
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

test("a predecessor never opens again, and its store goes after 30 days while the successor answers", async () => {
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

test("an object that is put back in time finds its own later post, and stops until it has a successor", async (t) => {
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

  // No webhook warns the older copy before the app makes it write. It may still store that post.
  const stopped = /copy of this store has signed/;
  await relic("say", ann.address, "too early").catch((error) => assert.match(error.message, stopped));
  await eventually("the report", async () => (await relic("log")).errors.some((error) => stopped.test(error)));
  await assert.rejects(relic("say", ann.address, "still here"), stopped);
  objects.lost.delete("/relic/webhook");
  await relic("deploy", { name: "relic-2", previousNames: ["relic"] });
  await sendAndAwaitReply(ann, "relic-2", "third");
  assert.deepEqual(await texts(ann, "relic"), ["first", "re: first", "second", "re: second"]);
});
