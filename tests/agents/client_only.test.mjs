// An app that has no approvals, in workerd: its `AgentObject`, its successor, and the operator's commands.
// A deploy restarts the runtime, so the tests run one after the other.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { submitApproval } from "../../target/approvals-package/dist/index.js";
import { conversation } from "../../target/client-package/dist/app.js";
import { contentText, Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { operate, OPERATOR, runOperator } from "../support/operator.mjs";
import { SOON_MS, until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const eventually = (what, probe) => until(what, probe, 4 * SOON_MS, 100);

describe("an app with only the client", { timeout: 16 * SOON_MS }, () => {
  const objects = new AgentObjects();
  const desk = (...call) => objects.call("desk", ...call);

  before(async () => {
    await objects.listen();
    const variables = { ...WITH_USERS, ...OPERATOR, CONCLAVE_IDENTIFIER: "plain", CONCLAVE_LIMITS_FACTOR: "100" };
    await objects.start(variables, "tests/support/agent_objects/client_only.js");
    await desk("start");
  });
  after(() => objects.stop());

  async function open(t, options) {
    const endpoint = await Endpoint.open({ url: `${objects.url}/conclave`, store: ":memory:", ...options });
    t.after(() => endpoint.close());
    return endpoint;
  }

  /** A new device of the user writes a text. Resolves with its name when it has the reply. */
  async function talk(t, user, agent, text) {
    const device = await open(t, { credential: await loginOf(user) });
    const chat = conversation(device, agent);
    await chat.send(text);
    await eventually("the reply", async () => (await chat.load()).rows.some((row) => row.text === `re: ${text}`));
    return device.name;
  }

  const areStored = (texts) => Promise.all(texts.map(async (text) => (await desk("placesOf", text)).length > 0));

  test("its agent neither handles nor answers a request for an approval, and goes on with the next message", async (t) => {
    const asker = await open(t, { name: "asker", credential: PROGRAM_KEY });
    const posts = () => Array.fromAsync(asker.history("agent:desk"));
    await submitApproval(asker, "agent:desk", { key: "one", text: "Buy?" });
    await eventually("the request", async () => (await posts()).length > 0);
    await asker.send("agent:desk", "next");
    const answers = await eventually("an answer", async () => {
      const found = (await posts()).filter(({ author }) => author === "agent:desk");
      return found.length > 0 && found;
    });
    assert.deepEqual(
      answers.map(({ content }) => contentText(content)),
      ["re: next"],
    );
  });

  test("erase-user leaves no row with the user's id, device or words, and keeps those of others", async (t) => {
    const [device] = await Promise.all([
      talk(t, "erin@example.org", "agent:desk", "my diagnosis"),
      talk(t, "finn", "agent:desk", "my order"),
    ]);
    const texts = ["erin@example.org", device, "diagnosis", "my order"];

    const refused = await runOperator(objects.url, ["erase-user", "erin@example.org", "--receipts", "--yes"]);
    assert.match(refused.stderr, /--receipts needs `routeApprovals`/);
    const init = { method: "POST", headers: { "content-type": "application/json" }, body: '{"user":"user:finn"}' };
    assert.equal((await fetch(`${objects.url}/conclave/approvals/erase`, init)).status, 401);
    assert.deepEqual(await areStored(texts), [true, true, true, true]);

    const { stdout } = await runOperator(objects.url, ["erase-user", "erin@example.org", "--yes"]);
    assert.match(stdout, /Devices erased: 1\nConversations erased: 1\n/);
    assert.deepEqual(await areStored(texts), [false, false, false, true]);
  });

  test("a successor answers, and its predecessor's store goes with an erased user, but not with a mistyped id", async (t) => {
    await talk(t, "gus", "agent:desk", "an old secret");
    await desk("deploy", { name: "desk-2", formerly: ["desk"] });
    await objects.restart();
    assert.equal(await desk("start"), "agent:desk-2");
    await talk(t, "hana", "agent:desk-2", "a new question");

    await operate(objects.url, "erase-user", "Gus");
    assert.deepEqual(await areStored(["an old secret", "a new question"]), [true, true]);
    await operate(objects.url, "erase-user", "gus");
    assert.deepEqual(await areStored(["an old secret", "a new question"]), [false, true]);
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

  test("status, backup and restore fail, and name the steps, if the backend serves and the agent does not", async (t) => {
    const folder = temporaryFolder();
    t.after(() => folder.remove());
    const backup = path.join(folder.path, "backup");
    await operate(objects.url, "suspend-name", "desk-2");
    for (const words of [["status"], ["backup", backup], ["restore", backup]]) {
      const { code, stdout, stderr } = await runOperator(objects.url, [...words, "--yes"]);
      assert.equal(code, 3, stdout + stderr);
      assert.match(stdout, /warning: your agent does not work[^]*formerly: \["desk-2"\]/);
    }
    assert.equal((await operate(objects.url, "status", "--backend-only")).serving, true);
  });
});
