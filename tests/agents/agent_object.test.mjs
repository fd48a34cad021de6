// Tests `AgentObject` in workerd, using real webhooks from the deployment. The tests run concurrently because an agent
// stays open for ten seconds before it sleeps.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Webhook } from "standardwebhooks";
import { Endpoint, readContent } from "../../target/client-package/dist/node.js";
import { verify } from "../../target/client-package/dist/verify.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment } from "../support/deployment.mjs";
import { sendAndAwaitReply, texts } from "../support/object_posts.mjs";
import { makeProject, root, tool } from "../support/project.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const EXAMPLE = "examples/cloudflare-agent";
const HOUR_MS = 3_600_000;

/** Polls `probe` until it succeeds, with a timeout long enough for an idle agent to go to sleep at least once. */
const eventually = (what, probe) => until(what, probe, 4 * DEFAULT_DEADLINE_MS, 250);
const hasText = (endpoint, name, text) =>
  eventually(`"${text}" of ${name}`, async () => (await texts(endpoint, name)).includes(text));

describe("an agent in a Durable Object", { concurrency: true, timeout: 12 * DEFAULT_DEADLINE_MS }, () => {
  /** The runtime for most tests. The test that kills its runtime and the test of the example each have their own. */
  const objects = new AgentObjects();
  const killed = new AgentObjects();
  const example = new AgentObjects();
  let deployment;

  before(async () => {
    const origins = await Promise.all([objects, killed, example].map(async (one) => (await one.listen()).url));
    const variables = { CONCLAVE_PUSH_LOCAL_ORIGINS: origins.join(), CONCLAVE_LIMITS_FACTOR: 100 };
    deployment = await Deployment.start({ shards: 1, variables });
    await objects.start(deployment.url);
    await killed.start(deployment.url);
    await example.start(deployment.url, `${EXAMPLE}/worker.ts`, "Counter");
  });
  after(() => Promise.all([objects, killed, example, deployment].map((one) => one?.stop())));

  async function person(t, name) {
    const endpoint = await Endpoint.open({ url: deployment.url, name, store: ":memory:" });
    t.after(() => endpoint.close());
    return endpoint;
  }

  /** Waits until the agent has closed with no pending work, so that its next alarm is the daily one. */
  const asleep = (name) =>
    eventually(`${name} to sleep`, async () => (await objects.call(name, "stored")).alarm > Date.now() + 20 * HOUR_MS);

  test("a sleeping agent has only a daily alarm and wakes to reply to each new post", async (t) => {
    const alice = await person(t, "alice");
    assert.equal(await objects.call("sleeper", "start"), "agent:sleeper");
    for (const text of ["first", "later"]) {
      await asleep("sleeper");
      await alice.send("agent:sleeper", text);
      await hasText(alice, "sleeper", `re: ${text}`);
    }
    const { handled, errors } = await objects.call("sleeper", "log");
    assert.deepEqual({ handled, errors }, { handled: ["first", "later"], errors: [] });
    const [message, reply] = await Array.fromAsync(alice.history("agent:sleeper"));
    assert.equal(readContent(reply.content).context?.after, message.hash, "a reply says what it follows");
  });

  test("a paused agent has no alarm, keeps its history and replies to waiting posts after start()", async (t) => {
    const rita = await person(t, "rita");
    const alarm = async () => (await objects.call("rester", "stored")).alarm;
    await objects.call("rester", "start");
    await rita.send("agent:rester", "quiet");
    // Rita can certify her post before her vote reaches the agent, so wait until the agent has stored the post.
    await eventually(
      "the agent's record",
      async () => (await objects.call("rester", "texts", "agent:rita")).length > 0,
    );
    await objects.call("rester", "pause");
    assert.equal(await alarm(), null);
    assert.deepEqual(await objects.call("rester", "texts", "agent:rita"), ["quiet"]);
    await eventually("the agent to rest again", async () => (await alarm()) === null);
    await rita.send("agent:rester", "are you there?", { until: "stored" });
    await eventually("the webhook", async () => (await objects.call("rester", "pendingWebhooks")) > 0);
    assert.equal(await alarm(), null);
    await objects.call("rester", "start");
    await hasText(rita, "rester", "re: are you there?");
    assert.deepEqual((await objects.call("rester", "log")).errors, []);
  });

  test("pause() waits for the running handler to return before closing the agent", async (t) => {
    const ivan = await person(t, "ivan");
    await objects.call("busy", "start");
    await ivan.send("agent:busy", "stuck");
    await eventually("the handler", async () => (await objects.call("busy", "log")).handled.length > 0);
    await objects.call("busy", "beginRest");
    // This send completes only if the agent is still open to sign the post.
    await ivan.send("agent:busy", "quiet");
    await objects.call("busy", "release");
    await eventually("its rest", async () => (await objects.call("busy", "stored")).alarm === null);
    const { handled, errors } = await objects.call("busy", "log");
    assert.deepEqual({ handled, errors }, { handled: ["stuck"], errors: [] });
  });

  test("a second instance of the object opens the agent only after the first has closed it", async (t) => {
    assert.equal(await objects.call("saved", "reload"), true);
    await objects.call("saved", "start");
    await sendAndAwaitReply(await person(t, "judy"), "saved", "still there?");
    assert.deepEqual((await objects.call("saved", "log")).errors, []);
  });

  test("creating a second instance of the object closes the endpoint of the first", {
    timeout: 4 * DEFAULT_DEADLINE_MS,
  }, async (t) => {
    await objects.call("edited", "start");
    await objects.call("edited", "reloadWhileBusy");
    await sendAndAwaitReply(await person(t, "edith"), "edited", "still there?");
    assert.deepEqual((await objects.call("edited", "log")).errors, []);
  });

  test("timers fire while a loop yields with nextTask()", async () => {
    assert.equal(await objects.call("yielding", "yields"), true);
  });

  test("a sleeping agent is evicted from memory", async () => {
    await objects.call("evicted", "start");
    // The runtime evicts an object after ten idle seconds. Each check resets that timer, so poll less often than that.
    const isNewInstance = async () =>
      (await objects.call("evicted", "stored")) && (await objects.call("evicted", "log")).instances > 1;
    await until("the object to be evicted", isNewInstance, 4 * DEFAULT_DEADLINE_MS, 13_000);
  });

  test("the webhook wakes the agent only for a recent request signed by the deployment", async () => {
    const post = (name, headers, body = "{}") =>
      fetch(`${objects.url}/${name}/webhook`, { method: "POST", headers, body }).then(({ status }) => status);
    assert.equal(await post("nobody", {}), 404);
    assert.deepEqual(await objects.call("nobody", "stored"), { alarm: null, keys: 0 });

    await objects.call("guarded", "start");
    await asleep("guarded");
    const before = await objects.call("guarded", "stored");
    const signed = (key, body = "{}", ageMs = 0) => {
      const time = new Date(Date.now() - ageMs);
      const signature = new Webhook(Buffer.from(key).toString("base64")).sign("id", time, body);
      return { "webhook-id": "id", "webhook-timestamp": Math.floor(time / 1000), "webhook-signature": signature };
    };
    const key = before.signingKey;
    const long = "x".repeat(5_000);
    for (const [headers, body] of [
      [{}],
      [signed(key.toReversed())],
      [signed(key), "{ }"],
      [signed(key, "{}", HOUR_MS)],
      [signed(key, long), long],
      [{ ...signed(key), "webhook-id": "other" }],
    ])
      assert.equal(await post("guarded", headers, body), 401);
    assert.deepEqual(await objects.call("guarded", "stored"), before);
    const { openings } = await objects.call("guarded", "log");
    assert.equal(await post("guarded", signed(key)), 204);
    await eventually("an opening", async () => (await objects.call("guarded", "log")).openings > openings);
  });

  test("the agent replies exactly once to each post even if its object is reset after a commit", async (t) => {
    const bob = await person(t, "bob");
    const expected = [];
    await objects.call("fragile", "start");
    // Wait for maintenance to finish first. A reset during maintenance would set the alarm ten minutes ahead, whereas
    // `asleep` waits for the daily alarm.
    await eventually("its first maintenance", async () => (await objects.call("fragile", "stored")).scrubbedAt > 0);
    const resets = async () => (await objects.call("fragile", "log")).resets;
    for (let round = 0; round < 6; round += 1) {
      await objects.call("fragile", "resetAfter", 1 + round, round % 2 === 0);
      // Bob and the agent post concurrently. If the agent sent its proposal before storing the post, a reset would make
      // it fail with `key-used-elsewhere`.
      for (let turn = 0; (await resets()) === round; turn += 1) {
        const own = `own ${round}.${turn}`;
        const theirs = `post ${round}.${turn}`;
        expected.push(own, theirs, `re: ${theirs}`);
        const said = eventually("its own post", () =>
          objects.call("fragile", "say", "agent:bob", own).then(() => true),
        );
        await Promise.all([said, bob.send("agent:fragile", theirs)]);
        await eventually(
          "the reply or the reset",
          async () => (await resets()) > round || (await texts(bob, "fragile")).includes(`re: ${theirs}`),
        );
      }
    }
    await eventually("all posts", async () => (await texts(bob, "fragile")).length >= expected.length);
    await asleep("fragile");
    const history = await texts(bob, "fragile");
    assert.deepEqual(history.toSorted(), expected.toSorted());
    assert.deepEqual(await objects.call("fragile", "texts", "agent:bob"), history);
    assert.equal((await verify(await bob.export("agent:fragile"), await bob.registryKey())).signaturesValid, true);
  });

  test("resetting one object during a commit does not block other agents in the same runtime", async (t) => {
    const carol = await person(t, "carol");
    const names = ["left", "middle", "right"];
    for (const name of names) await objects.call(name, "start");
    await objects.call("middle", "resetAfter", 3, true);
    await Promise.all(names.flatMap((name) => ["one", "two"].map((text) => carol.send(`agent:${name}`, text))));
    for (const name of names) await hasText(carol, name, "re: two");
    const logs = await Promise.all(names.map((name) => objects.call(name, "log")));
    assert.deepEqual(
      logs.map(({ resets }) => resets),
      [0, 1, 0],
    );
  });

  test("after a process kill, an alarm resumes a pending post and a new post wakes a sleeping agent", async (t) => {
    await killed.call("dormant", "start");
    await eventually("its sleep", async () => (await killed.call("dormant", "stored")).unclosed === 0);
    await (await person(t, "dave")).close();
    await killed.call("phoenix", "start");
    killed.lost.add("/phoenix/webhook");
    await killed.call("phoenix", "hold");
    await killed.call("phoenix", "say", "agent:dave", "are you there?");
    await killed.restart();
    // Reading the log does not wake the object.
    await eventually("the alarm", async () => (await killed.call("phoenix", "log")).openings > 0);
    // Keep the agent open. Its webhooks are being dropped, so nothing would reopen it if Dave took more than ten
    // seconds.
    await killed.call("phoenix", "hold");
    const dave = await person(t, "dave");
    await hasText(dave, "phoenix", "are you there?");
    await sendAndAwaitReply(dave, "dormant", "wake up");
  });

  test("a message whose handler fails is retried automatically without blocking other conversations", async (t) => {
    const erin = await person(t, "erin");
    const frank = await person(t, "frank");
    await objects.call("picky", "start");
    await erin.send("agent:picky", "refused");
    await erin.send("agent:picky", "behind it");
    await eventually("the failure", async () =>
      (await objects.call("picky", "log")).errors.includes("refused by the app"),
    );
    await frank.send("agent:picky", "other");
    await hasText(frank, "picky", "re: other");
    assert.deepEqual(await texts(erin, "picky"), ["refused", "behind it"]);
    await objects.call("picky", "mend");
    await hasText(erin, "picky", "re: behind it");
    assert.deepEqual((await texts(erin, "picky")).slice(2), ["re: refused", "re: behind it"]);
  });

  test("an oversized or invalid reply is reported once and the next message is still handled", async (t) => {
    const heidi = await person(t, "heidi");
    await objects.call("clumsy", "start");
    const sent = ["bad: long", "bad: null", "next"];
    for (const text of sent) await heidi.send("agent:clumsy", text);
    await hasText(heidi, "clumsy", "re: next");
    await asleep("clumsy");
    const { handled, errors } = await objects.call("clumsy", "log");
    assert.deepEqual([handled, errors.length], [sent, 2]);
    const replies = (await texts(heidi, "clumsy")).filter((text) => !sent.includes(text));
    assert.deepEqual(replies, ["Sorry, my reply could not be sent.", "re: next"]);
  });

  test("the daily sweep finds a post from another agent whose webhook was lost", async () => {
    for (const name of ["caller", "callee"]) await objects.call(name, "start");
    await objects.call("caller", "say", "agent:callee", "hello");
    await eventually("the reply", async () => (await objects.call("caller", "log")).handled.includes("re: hello"));
    await asleep("callee");
    objects.lost.add("/callee/webhook");
    await objects.call("caller", "say", "agent:callee", "again");
    await asleep("caller");
    assert.deepEqual((await objects.call("callee", "log")).handled, ["hello"]);
    objects.lost.delete("/callee/webhook");
    await objects.call("callee", "maintain");
    await eventually("the reply", async () => (await objects.call("caller", "log")).handled.includes("re: again"));
  });

  test("the example agent replies with a word count", async (t) => {
    const started = await fetch(`${example.url}/counter/start`, { method: "POST" });
    const grace = await person(t, "grace");
    await grace.send(await started.text(), "count these words");
    await hasText(grace, "counter", "3 words");
  });
});

// This test must not run concurrently with the others. The compiler blocks this process, and their sends would fail
// with `delivery-pending` if it were blocked for ten seconds.
test("the examples that run an agent in their own Worker pass type checking", (t) => {
  const cwd = path.join(root, "examples");
  const read = (file) => fs.readFileSync(path.join(cwd, file));
  const sources = fs.globSync("{auction,cloudflare-agent}/{*.ts,tsconfig.json}", { cwd });
  const project = makeProject(Object.fromEntries([...sources, "tsconfig.json"].map((file) => [file, read(file)])));
  t.after(() => project.remove());
  fs.symlinkSync(path.join(root, "node_modules/@cloudflare"), path.join(project.path, "node_modules/@cloudflare"));
  for (const name of ["auction", "cloudflare-agent"]) {
    const { status, stdout } = spawnSync(tool("tsc"), ["--project", name], { cwd: project.path, encoding: "utf8" });
    assert.equal(status, 0, stdout);
  }
});
