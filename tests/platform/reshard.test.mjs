// Reshards a deployment from 1 to 4 to 16 shards in the real runtime, under load, and kills it along the way. tests/sim
// covers the protocol rules.

import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { describe, test } from "node:test";
import { AgentObjects } from "../support/agent_objects.mjs";
import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { emulatorUrl, startEmulator } from "../support/emulator.mjs";
import { groupId, groupMessage, groupTopic, textOf } from "../support/envelopes.mjs";
import { History, check } from "../support/history/history.mjs";
import { Workload } from "../support/history/workload.mjs";
import { HANDLE, account, claim, create, identityTopic, identityUpdate, inboxId } from "../support/identities.mjs";
import { AS_OPERATOR, OPERATOR, operate, postCommand, runOperator, shardReport } from "../support/operator.mjs";
import { programOpener } from "../support/programs.mjs";
import { PushReceiver, pushedMessage, subscribeTo } from "../support/push.mjs";
import { chooseSeed } from "../support/random.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

/** Sends a single `reshard` request, like a command that is killed after one step. */
const reshardOnce = (url, shards) => postCommand(url, "reshard", { shards, acceptPause: true });

/** Calls `reshardOnce` repeatedly until the deployment reports `stage`. */
async function reshardUntil(url, shards, stage) {
  for (let answer; answer?.stage !== stage; ) {
    answer = await reshardOnce(url, shards);
    assert.notEqual(answer.stage, "done");
  }
}

/**
 * Runs `grow` under a concurrent workload, and asserts that the recorded history violates none of the API's guarantees.
 */
async function underLoad(url, grow) {
  const history = new History();
  await new Workload(url, history, chooseSeed(1)).run(grow(history));
  assert.deepEqual(check(history), []);
}

/**
 * Publishes a message of length `bytes` to each of twelve new groups. Returns a function that asserts that all the
 * messages are still stored.
 */
async function fill(url, bytes) {
  const texts = new Map(Array.from({ length: 12 }, () => [groupId(), randomBytes(bytes / 2).toString("hex")]));
  for (const [group, text] of texts) await connect(url).publish.publish({ envelopes: [groupMessage(group, text)] });
  return async () => {
    for (const [group, text] of texts) {
      const { envelopes } = await connect(url).query.query({ queries: [{ topic: groupTopic(group) }] });
      assert.ok(envelopes.length === 1 && textOf(envelopes[0]) === text);
    }
  };
}

/**
 * Claims six handles that start with `prefix`. Returns a function that asserts that each handle still resolves to its
 * inbox, and that the inbox's identity log is intact.
 */
async function claimHandles(client, prefix = "") {
  const inboxes = new Map();
  for (const handle of ["alice", "bobby", "carol", "david", "erika", "frank"].map((name) => prefix + name)) {
    const owner = account();
    const inbox = inboxId(owner);
    for (const action of [create(owner), claim(handle, owner)])
      await client.publish.publish({ envelopes: [await identityUpdate(inbox, [action])] });
    inboxes.set(handle, inbox);
  }
  return async () => {
    for (const [identifier, inbox] of inboxes) {
      const { responses } = await client.identity.getInboxIds({ requests: [{ identifier, identifierKind: HANDLE }] });
      assert.equal(responses[0].inboxId, inbox);
      assert.equal((await client.query.query({ queries: [{ topic: identityTopic(inbox) }] })).envelopes.length, 2);
    }
  };
}

/**
 * Subscribes a webhook to six new groups. Returns a function that publishes a message to each group and waits for the
 * push notifications.
 */
async function watchGroups(client, webhook) {
  const groups = Array.from({ length: 6 }, groupId);
  await subscribeTo(client, webhook, groups);
  return async () => {
    await client.publish.publish({ envelopes: groups.map((group) => pushedMessage(group)) });
    await until("a push for each group", () => webhook.received.length >= groups.length);
  };
}

/** Uploads a file. Returns a function that asserts that the file can still be downloaded. */
async function upload(client) {
  const body = randomBytes(1_000);
  const contentDigest = createHash("sha256").update(body).digest();
  const { method, url, headers } = await client.attachment.createUpload({ contentDigest, contentLength: 1_000n });
  await fetch(url, { method, body, headers: Object.fromEntries(headers.map(({ name, value }) => [name, value])) });
  return async () => assert.deepEqual(Buffer.from(await (await fetch(url)).arrayBuffer()), body);
}

const postsOf = (endpoint, other) => Array.fromAsync(endpoint.history(other), ({ content }) => content[0].text);

/**
 * Opens two agents and returns a function that sends a post, alternating between them as the author. That function
 * resolves once both agents have certified all the posts, in order.
 */
async function converse(openAgent) {
  const sides = [
    { endpoint: await openAgent("ann"), other: "agent:ben" },
    { endpoint: await openAgent("ben"), other: "agent:ann" },
  ];
  const texts = [];
  return async (text) => {
    const author = sides[texts.length % 2];
    texts.push(text);
    await author.endpoint.send(author.other, text).catch(({ code }) => assert.equal(code, "delivery-pending"));
    for (const { endpoint, other } of sides) {
      await until(
        `the post "${text}"`,
        async () => (await postsOf(endpoint, other)).includes(text),
        2 * DEFAULT_DEADLINE_MS,
      );
      assert.deepEqual(await postsOf(endpoint, other), texts);
    }
  };
}

describe("resharding", () => {
  const suite = {};
  const openAgent = programOpener(suite);

  // API-201, API-202, API-203, API-220, API-222, API-254, API-289, API-296, PUSH-257
  test("resharding from 1 to 4 to 16 shards loses no data or posts despite crashes in each stage", async (context) => {
    const receiver = await PushReceiver.start();
    const variables = { ...OPERATOR, ...receiver.variables, CONCLAVE_FILES_ENABLED: true };
    const deployment = await Deployment.start({ shards: 1, variables });
    context.after(() => Promise.all([deployment.stop(), receiver.stop()]));
    suite.deployment = deployment;
    const { url } = deployment;
    const client = connect(url);
    const post = await converse(openAgent);
    await post("on one shard");
    const { routerInstance } = await postCommand(url, "status");
    // Store more pages than a single `reshard` call can copy.
    const assertions = [await fill(url, 900_000), await fill(url, 900_000), await claimHandles(client)];
    assertions.push(await watchGroups(client, receiver.webhook()), await upload(client));

    await underLoad(url, async (history) => {
      const killAndPost = async (text) => {
        await deployment.killRuntime();
        await Promise.all([post(text), history.after(40)]);
      };
      await history.after(40);
      await reshardOnce(url, 4);
      assert.equal((await reshardOnce(url, 4)).stage, "copying");
      await killAndPost("during the copy");
      assert.match(
        (await runOperator(url, ["status"])).stdout,
        /^warning: a reshard is copying data, .* run `reshard 4` again, or the deployment will abort it after an hour$/m,
      );
      await reshardUntil(url, 4, "catching-up");
      // These rows are written after the snapshot, so the catch-up stage has to copy them.
      assertions.push(await claimHandles(client, "late"), await watchGroups(client, receiver.webhook()));
      await killAndPost("while it catches up");
      assert.equal((await shardReport(url)).state, "copying");
      await reshardUntil(url, 4, "pruning");
      await killAndPost("while it prunes");
      await operate(url, "reshard", "4");

      await reshardOnce(url, 16);
      await killAndPost("during the copy of four shards");
      assert.equal((await shardReport(url)).state, "copying");
      // On a slow machine, new writes may arrive faster than they can be copied, so pass `--accept-pause`.
      await operate(url, "reshard", "16", "--accept-pause");
      await history.after(40);
    });

    for (const assertion of assertions) await assertion();
    await post("on sixteen shards");
    const after = await operate(url, "status");
    assert.deepEqual([after.shards, after.routerInstance, after.warnings], [16, routerInstance, []]);
  });

  test("publishing resumes automatically if the reshard command or the runtime dies mid-step", async (context) => {
    const runtime = await new AgentObjects().listen();
    const variables = { ...OPERATOR, CONCLAVE_IDENTIFIER: "growth", CONCLAVE_ALLOW_ANONYMOUS: "true" };
    await runtime.start(variables, "tests/support/agent_objects/stuck_reshard.js");
    context.after(() => runtime.stop());
    const url = `${runtime.url}/conclave`;
    suite.deployment = { url };
    const post = await converse(openAgent);
    const assertFilled = await fill(url, 100);

    /** Starts the real `reshard` command and waits until it is blocked at the step given in `hold`. */
    const runUntil = async (shards, hold) => {
      await fetch(`${runtime.url}/hold?${new URLSearchParams(hold)}`);
      const killer = new AbortController();
      context.after(() => killer.abort());
      const ended = runOperator(url, ["reshard", String(shards), "--yes"], {}, killer.signal);
      await until(`the step ${hold.step}`, async () => (await fetch(`${runtime.url}/hold`)).json());
      return { ended, kill: () => killer.abort() };
    };
    const isOver = async () => (await postCommand(url, "status")).objects.every(({ state }) => state === "serving");
    const untilOver = () => until("the end of the reshard", isOver, 2 * DEFAULT_DEADLINE_MS, 1_000);

    // Kill the command during the copy. Then start it again and restart the runtime while it is running.
    (await runUntil(2, { shard: "shard-1", step: "Receive" })).kill();
    await post("while a page is on its way");
    const survivor = await runUntil(2, { shard: "shard-0", step: "Send" });
    await runtime.restart();
    assert.match((await survivor.ended).stdout, /now has 2 shards. This command paused publishes for/);

    // Kill only the command while publishes are paused. The deployment may abort the reshard at that point, so run the
    // command again afterwards.
    (await runUntil(4, { shard: "shard-1", step: "Drain", times: 1 })).kill();
    await Promise.all([post("in a pause without its command"), untilOver()]);
    await operate(url, "reshard", "4");

    // Kill both the command and the runtime while publishes are paused.
    (await runUntil(8, { shard: "shard-1", step: "Drain" })).kill();
    const metrics = await fetch(`${url}/metrics`, AS_OPERATOR);
    assert.match(await metrics.text(), /^conclave_shard_paused{shard="1"} 1$/m);
    await Promise.all([post("in a pause without its runtime"), runtime.restart().then(untilOver)]);

    // Kill both the command and the runtime when only some of the shards have switched over.
    (await runUntil(16, { shard: "shard-2", step: "Switch" })).kill();
    await Promise.all([post("during the switch"), runtime.restart().then(untilOver)]);
    assert.equal((await postCommand(url, "status")).shards, 16);
    await assertFilled();
    await (await fill(url, 100))();
  });

  test("after a reshard, new shards read archived bodies from the bucket and then copy them", async (context) => {
    const state = temporaryFolder();
    const variables = {
      ...OPERATOR,
      CONCLAVE_IDENTIFIER: "growth",
      CONCLAVE_ALLOW_ANONYMOUS: "true",
      CONCLAVE_ARCHIVE_AFTER_SECONDS: "1",
    };
    const bindings = { ConclaveArchive: { type: "r2", name: "archive" } };
    const emulator = startEmulator({ variables, state: state.path, bindings });
    context.after(() => emulator.dispose().then(state.remove));
    const url = await emulatorUrl(emulator);
    const assertFilled = await fill(url, 50_000);
    await until("the bodies to move", async () => (await shardReport(url)).archive.bytes > 600_000);
    await operate(url, "reshard", "4");
    await assertFilled();
    const archived = async () =>
      (await postCommand(url, "status")).objects.filter(({ name }) => /^shard-[123]$/.test(name));
    await until("a new shard to have its own segment", async () =>
      (await archived()).some(({ archive }) => archive.bytes > 0),
    );
    const { objects } = await (await emulator.getR2Bucket("ConclaveArchive")).list();
    assert.ok(new Set(objects.map(({ key }) => key.split("/")[1])).size > 1, "a new shard has its own folder");
    await assertFilled();
  });

  test("an invalid or unconfirmed reshard is rejected, and an interrupted one can be aborted", async (context) => {
    const deployment = await Deployment.start({ shards: 2, variables: OPERATOR });
    context.after(() => deployment.stop());
    const errorOf = async (...words) => (await runOperator(deployment.url, words)).stderr;
    assert.match(await errorOf("reshard", "3", "--yes"), /has 2 shards, and the new count must be a multiple/);
    assert.match(await errorOf("reshard", "128", "--yes"), /64/);
    assert.match(await errorOf("reshard", "4"), /needs confirmation/);
    await reshardOnce(deployment.url, 4);
    const metrics = await fetch(`${deployment.url}/metrics`, AS_OPERATOR);
    assert.match(await metrics.text(), /^conclave_shard_paused{shard="1"} 0$/m, "a copy raises no alert");
    assert.match(await errorOf("reshard", "8", "--yes"), /a reshard to 4 shards has not finished/);
    assert.deepEqual(await operate(deployment.url, "abort-reshard"), { aborted: true });
    await (await fill(deployment.url, 100))();
    assert.equal((await postCommand(deployment.url, "status")).shards, 2);
  });
});
