// Tests the operator's commands for erasing a user and checking the agent, on an app with an `AgentObject` in workerd.
// The tests run sequentially because a deploy restarts the runtime.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { conversation } from "../../target/client-package/dist/app.js";
import { Endpoint, readFiles } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { AS_OPERATOR, operate, OPERATOR, postCommand, runOperator } from "../support/operator.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";

const eventually = (what, probe) => until(what, probe, 4 * DEFAULT_DEADLINE_MS, 100);

describe("operator commands on an app with an AgentObject", { timeout: 16 * DEFAULT_DEADLINE_MS }, () => {
  const objects = new AgentObjects();
  const desk = (...call) => objects.call("desk", ...call);

  before(async () => {
    await objects.listen();
    const variables = { ...WITH_USERS, ...OPERATOR, CONCLAVE_IDENTIFIER: "plain", CONCLAVE_LIMITS_FACTOR: "100" };
    await objects.start(
      { ...variables, CONCLAVE_FILES_ENABLED: "true" },
      "tests/support/agent_objects/with_operator.js",
    );
    await desk("start");
  });
  after(() => objects.stop());

  async function newDevice(t, user) {
    const credential = await loginToken(user);
    const storageName = crypto.randomUUID();
    const device = await Endpoint.open({ url: `${objects.url}/conclave`, store: ":memory:", storageName, credential });
    t.after(() => device.close());
    return device;
  }

  /** Sends `text` to `agent` from a new device of `user`, waits for the reply, and returns the device's name. */
  async function talk(t, user, agent, text) {
    const device = await newDevice(t, user);
    const chat = conversation(device, agent);
    await chat.send(text);
    await eventually("the reply", async () => (await chat.load()).rows.some((row) => row.text === `re: ${text}`));
    return device.name;
  }

  /** Returns every topic that has an envelope at the backend, in hex. */
  async function storedTopics() {
    const request = { object: "shard-0", limit: 100, cursor: null };
    const { topics, cursor } = await postCommand(`${objects.url}/conclave`, "largest-topics", request);
    assert.equal(cursor, null);
    return topics.map(({ topic }) => topic);
  }

  const arePublished = async (topics) => {
    const stored = await storedTopics();
    return topics.map((topic) => stored.includes(topic));
  };

  /** Uploads `text` as a file, and returns its content part and the result of `readFiles` for it. */
  async function upload(device, text) {
    const part = await device.attach(new Blob([text]), { name: "note.txt" });
    return { part, file: readFiles([part])[0] };
  }

  /** Posts `parts` to the agent, waits until its reply is certified, and returns the conversation's topic in hex. */
  async function post(device, ...parts) {
    const earlier = await storedTopics();
    await device.send("agent:desk", [{ type: "text", text: "see this" }, ...parts]);
    await eventually("the reply", async () => (await device.history("agent:desk")).total === 2);
    await Promise.all([device.settled(), desk("settle")]);
    const added = (await storedTopics()).filter((topic) => topic.startsWith("00") && !earlier.includes(topic));
    assert.equal(added.length, 1);
    return added[0];
  }

  const areStored = (texts) => Promise.all(texts.map((text) => desk("isStored", text)));

  /**
   * Calls the agent's erase route directly, so that the test can choose the devices. The `erase-user` command would
   * always pass the Registry's list.
   */
  async function erase(erasure, { headers } = AS_OPERATOR) {
    const init = {
      method: "POST",
      headers: { ...headers, "content-type": "application/json" },
      body: JSON.stringify(erasure),
    };
    return (await fetch(`${objects.url}/conclave/agent-operator/erase`, init)).json();
  }

  test("erase-user deletes every row with the user's id, device or text, and keeps other users' data", async (t) => {
    const [device] = await Promise.all([
      talk(t, "erin@example.org", "agent:desk", "my diagnosis"),
      talk(t, "finn", "agent:desk", "my order"),
    ]);
    await desk("put", "profile:user:erin@example.org", "the app's own data");
    const texts = ["erin@example.org", device, "diagnosis", "my order"];

    assert.equal((await erase({ user: "user:finn" }, {})).code, "unauthenticated");
    assert.deepEqual(await areStored(texts), [true, true, true, true]);

    const { stdout } = await runOperator(objects.url, ["erase-user", "erin@example.org", "--yes"]);
    assert.match(stdout, /Devices erased: 1\nConversations erased: 1\n/);
    assert.deepEqual(await areStored(texts), [false, false, false, true]);

    assert.match(stdout, /^Not erased:$[^]*free pages[^]*recovered for 30 days/m);
    assert.equal(await desk("allowsSecureDelete"), false, "turn it on, and remove the warning about free pages");
  });

  test("erase-user deletes the user's topics and uploads, and a restore does not bring them back", async (t) => {
    const folder = temporaryFolder();
    t.after(() => folder.remove());
    const backup = path.join(folder.path, "backup");
    const [nora, omar, reader] = await Promise.all(["nora", "omar", "pia"].map((user) => newDevice(t, user)));
    const [posted, elsewhere] = await Promise.all([upload(nora, "her scan"), upload(nora, "her slides")]);
    const [his, cited] = await Promise.all([upload(omar, "his invoice"), upload(omar, "his menu")]);
    const files = [posted, elsewhere, his, cited].map(({ file }) => file);
    // Each of them also cites one of the other's files.
    const topics = [await post(nora, posted.part, cited.part), await post(omar, his.part, elsewhere.part)];
    // The topics as they appear in the agent's push subscriptions, and the files' records.
    const inAgent = [
      ...topics.map((topic) => Buffer.from(topic, "hex").toString("base64url")),
      ...files.map(({ digest }) => `"digest":"${digest}","length"`),
    ];
    assert.deepEqual(await areStored(inAgent), Array(6).fill(true));
    await operate(objects.url, "backup", backup);

    const { stdout } = await runOperator(objects.url, ["erase-user", "nora", "--yes"]);
    assert.match(stdout, /Conversations erased: 1\nFiles erased: 2\n/);
    assert.deepEqual(await areStored([...inAgent, topics[0]]), [false, true, false, false, true, false, false]);
    // Neither a restart nor the device, which is still open, publishes to the topic again.
    await objects.restart();
    await desk("settle");
    assert.deepEqual(await arePublished(topics), [false, true]);

    async function assertServed(device) {
      const read = (file) =>
        device.download(file).then(
          (blob) => blob.text(),
          ({ code }) => code,
        );
      assert.deepEqual(await Promise.all(files.map(read)), ["not-found", "not-found", "his invoice", "his menu"]);
    }
    await assertServed(reader);
    await operate(objects.url, "restore", backup);
    await desk("settle");
    assert.deepEqual(await arePublished(topics), [false, true]);
    // A new device has no cached copies.
    await assertServed(await newDevice(t, "pia"));
  });

  test("erase-user deletes the topics of a conversation that the agent started and has forgotten", async (t) => {
    const device = await newDevice(t, "quinn");
    const earlier = await storedTopics();
    await desk("send", device.address, "a reminder");
    await Promise.all([device.settled(), desk("settle")]);
    await desk("forget", device.address);
    const topics = (await storedTopics()).filter((topic) => !earlier.includes(topic));
    // The conversation's topic, and the device's invitation topic.
    assert.deepEqual(topics.map((topic) => topic.slice(0, 2)).toSorted(), ["00", "01"]);
    await operate(objects.url, "erase-user", "quinn");
    assert.deepEqual(await arePublished(topics), [false, false]);
  });

  test("erase-user deletes the topics that an interrupted run left, even if it lists no devices", async (t) => {
    const device = await newDevice(t, "rosa");
    const topic = await post(device);
    await device.close();
    // The run is interrupted once the agent has forgotten the conversation, and the agent is reset.
    assert.equal((await erase({ user: device.user })).conversations, 1);
    await objects.restart();
    assert.deepEqual([await arePublished([topic]), await areStored([device.name])], [[true], [false]]);
    assert.equal((await operate(objects.url, "erase-user", "nobody")).devices, 0);
    assert.deepEqual([await arePublished([topic]), await areStored([topic])], [[false], [false]]);
  });

  test("the topics of another user's device are kept, even if the erase call lists it", async (t) => {
    const device = await newDevice(t, "sam");
    const topic = await post(device);
    await erase({ user: "user:tess", devices: [device.address] });
    await operate(objects.url, "erase-user", "tess");
    assert.deepEqual(await arePublished([topic]), [true]);
  });

  test("an erasure fails if `onErase` throws, and a retry completes it", async () => {
    await desk("put", "profile:user:gia", "likes tea");
    await desk("put", "fails once", true);
    assert.partialDeepStrictEqual(await erase({ user: "user:gia" }), { code: "unavailable", retryable: true });
    await eventually("the error in the log", () => objects.log.includes("the app's database is down"));
    assert.equal((await erase({ user: "user:gia" })).isDone, true);
    assert.deepEqual(await areStored(["likes tea"]), [false]);
  });

  test("an erasure finds the user's unlisted devices, spares another user's device, and is idempotent", async (t) => {
    const [, his] = await Promise.all([
      talk(t, "ida", "agent:desk", "her words"),
      talk(t, "jon", "agent:desk", "his words"),
    ]);
    // Simulate a restore of the Registry, after which Ida's device is in no device list.
    await desk("deleteValue", "users/list/ida");
    for (const conversations of [1, 0]) {
      assert.deepEqual(await erase({ user: "user:ida", devices: [`agent:${his}`] }), { isDone: true, conversations });
      assert.deepEqual(await areStored(["her words", "his words"]), [false, true]);
    }
  });

  test("a first post that arrives after an erasure is dropped only if it comes from the erased user", async (t) => {
    const [hers, his] = await Promise.all([newDevice(t, "kim@example.org"), newDevice(t, "leo")]);
    await erase({ user: hers.user, devices: [hers.address, his.address] });
    // The erase route does not retire devices, so Kim's device can still publish. This simulates a post that was
    // already waiting at the backend.
    await conversation(hers, "agent:desk").send("her late words");
    await hers.settled();
    // The agent processes invitations in order, so it has processed Kim's by the time this send resolves.
    await his.send("agent:desk", "his late words");
    const texts = ["kim@example.org", hers.name, "her late words", "his late words"];
    assert.deepEqual(await areStored(texts), [false, false, false, true]);
    await talk(t, "kim@example.org", "agent:desk", "she has returned");
  });

  test("erase-user erases a suspended device's conversation, but needs resume-name to finish", async (t) => {
    const name = await talk(t, "mia", "agent:desk", "her abuse");
    await operate(objects.url, "suspend-name", name);
    const { stderr } = await runOperator(objects.url, ["erase-user", "mia", "--yes"]);
    assert.match(stderr, new RegExp(`resume-name ${name}\nThe user has not been fully erased`));
    assert.deepEqual(await areStored(["her abuse"]), [false]);
    await operate(objects.url, "resume-name", name);
    assert.equal((await operate(objects.url, "erase-user", "mia")).devices, 1);
  });

  test("erase-user deletes the previous agent's store after a rename, unless the user id is mistyped", async (t) => {
    await talk(t, "gus", "agent:desk", "an old secret");
    await desk("deploy", { name: "desk-2", previousNames: ["desk"] });
    await objects.restart();
    assert.equal(await desk("start"), "agent:desk-2");
    await talk(t, "hana", "agent:desk-2", "a new question");

    await operate(objects.url, "erase-user", "Gus");
    assert.deepEqual(await areStored(["an old secret", "a new question"]), [true, true]);
    await operate(objects.url, "erase-user", "gus");
    assert.deepEqual(await areStored(["an old secret", "a new question"]), [false, true]);
  });

  test("the agent opens and erases a user without touching an app's table named `conclave_…`", async () => {
    await desk("runSql", "CREATE TABLE conclave_notes AS SELECT 'a note of the app' AS words");
    await objects.restart();
    await operate(objects.url, "erase-user", "hana");
    assert.deepEqual(await areStored(["a new question"]), [false]);
    assert.deepEqual(await desk("runSql", "SELECT words FROM conclave_notes"), [{ words: "a note of the app" }]);
  });

  test("status, backup and restore succeed without a warning", async (t) => {
    const folder = temporaryFolder();
    t.after(() => folder.remove());
    const backup = path.join(folder.path, "backup");
    for (const words of [["status"], ["backup", backup], ["restore", backup]]) {
      const { code, stdout, stderr } = await runOperator(objects.url, [...words, "--yes"]);
      assert.equal(code, 0, stdout + stderr);
      assert.doesNotMatch(stdout + stderr, /warning/);
    }
  });

  test("status, backup and restore fail with recovery steps if the agent is down but the backend is up", async (t) => {
    const folder = temporaryFolder();
    t.after(() => folder.remove());
    const backup = path.join(folder.path, "backup");
    await operate(objects.url, "suspend-name", "desk-2");
    for (const words of [["status"], ["backup", backup], ["restore", backup]]) {
      const { code, stdout, stderr } = await runOperator(objects.url, [...words, "--yes"]);
      assert.equal(code, 3, stdout + stderr);
      assert.match(stdout, /warning: your agent is not working[^]*previousNames: \["desk-2"\]/);
    }
    assert.equal((await operate(objects.url, "status", "--backend-only")).serving, true);
  });
});
