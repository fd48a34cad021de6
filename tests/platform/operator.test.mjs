// Tests the operator CLI against a running deployment. `backup.test.mjs` covers backup and restore.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { COMMANDS } from "../../apps/cli/operate/commands.mjs";
import { registerAgent } from "../support/agents.mjs";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId, groupMessage, groupTopic } from "../support/envelopes.mjs";
import { OPERATOR, operate, runOperator } from "../support/operator.mjs";
import { root } from "../support/project.mjs";
import { until } from "../support/until.mjs";

const KEYS = { app: "an-api-key-of-32-bytes-and-more-than-that", other: "another-api-key-of-32-bytes-and-more" };

describe("the operator commands", () => {
  let deployment;
  let url;

  const as = (name, more) => ({ headers: { authorization: `Bearer ${KEYS[name]}`, ...more } });
  const query = (options, group = groupId()) =>
    connect(url).query.query({ queries: [{ topic: groupTopic(group) }] }, options);
  const publish = (name, group, count, bytes) =>
    connect(url).publish.publish(
      { envelopes: Array.from({ length: count }, (_, n) => groupMessage(group, String(n).padEnd(bytes))) },
      as(name),
    );
  const hexOf = (group) => Buffer.from(groupTopic(group).topic).toString("hex");

  before(async () => {
    const credentials = {
      CONCLAVE_AUTH_ENABLED: "true",
      CONCLAVE_AUTH_API_KEY_app: KEYS.app,
      CONCLAVE_AUTH_API_KEY_other: KEYS.other,
    };
    deployment = await Deployment.start({
      shards: 2,
      variables: { ...OPERATOR, ...credentials, CONCLAVE_SHARD_CAPACITY_MIB: "4" },
    });
    ({ url } = deployment);
  });
  after(() => deployment?.stop());

  test("`status` shows health and settings without revealing secrets", async (context) => {
    const { stdout } = await runOperator(url, ["status"]);
    assert.match(stdout, /^Health check +passes$/m);
    assert.match(stdout, /^Sequencer epoch +\d/m);
    assert.match(stdout, /^Credentials +API keys: app, other, operator; tokens: none$/m);
    assert.match(stdout, /^Registration +any available name$/m);
    assert.ok(!stdout.includes(KEYS.app) && !stdout.includes("Unsafe"), stdout);

    const variables = {
      ...OPERATOR,
      CONCLAVE_CHAIN_10_RPC_URL: "http://node.example/s3cret",
      CONCLAVE_REGISTRY_ADMISSION_TOKEN: "s3cret".repeat(6),
    };
    const unsafe = await Deployment.start({ shards: 1, variables });
    context.after(() => unsafe.stop());
    const { settings } = await operate(unsafe.url, "status");
    const shown = Object.fromEntries(settings);
    assert.equal(shown.Registration, "any available name, with the admission token");
    assert.equal(shown["Wallet chains"], "eip155:10");
    assert.match(shown.Unsafe, /^CONCLAVE_CHAIN_10_RPC_URL: uses plain http/);
    assert.doesNotMatch(String(settings), /s3cret/);
  });

  test("operator commands reject a missing token or an API key", async () => {
    assert.equal((await fetch(`${url}/operator/status`, { method: "POST" })).status, 401);
    assert.match(
      (await runOperator(url, ["status"], { CONCLAVE_OPERATOR_TOKEN: KEYS.app })).stderr,
      /rejected the token/,
    );
  });

  test("operator commands report a half-full shard, find the caller and topic, and free the space", async () => {
    const large = groupId();
    const small = groupId();
    await publish("other", small, 3, 10);
    await publish("app", large, 150, 16_000);
    const { topics } = await operate(url, "topics");
    assert.deepEqual(
      topics.map(({ topic, envelopes }) => [topic, envelopes]),
      [
        [hexOf(large), 150],
        [hexOf(small), 3],
      ],
    );
    const status = await runOperator(url, ["status"]);
    assert.equal(status.code, 3);
    assert.deepEqual(status.stdout.match(/^warning.*/gm), [
      `warning: ${topics[0].shard} has used at least half of its 4.0 MiB`,
      `warning: callers' budgets have been reduced on ${topics[0].shard} because space is running low; run \`reshard 8\` or shorten retention`,
    ]);
    assert.match(
      (await runOperator(url, ["callers", "--limit", "1"])).stdout,
      /^CALLER.*\napi_key:app@127\.0\.0\.1 .* MiB\n$/,
    );

    assert.match((await runOperator(url, ["delete-topic", hexOf(large)])).stderr, /needs confirmation/);
    assert.deepEqual(await operate(url, "delete-topic", hexOf(groupId()), hexOf(large)), { deleted: 150 });
    assert.equal((await query(as("app"), large)).envelopes.length, 0);
    assert.equal((await query(as("app"), small)).envelopes.length, 3);
    assert.deepEqual((await operate(url, "status")).warnings, []);
    await until("the command to be logged", () => deployment.log.includes('"command":"delete-topic"'));
    assert.ok(!deployment.log.includes(hexOf(large)));
  });

  test("a suspended caller is rejected until it is resumed, even across a restart", async () => {
    assert.deepEqual(await operate(url, "suspend-caller", "api_key:other"), { changed: true });
    assert.deepEqual(await operate(url, "suspend-caller", "api_key:other "), { changed: false });
    assert.equal((await expectFailure(() => query(as("other")))).code, Code.PermissionDenied);
    await deployment.killRuntime();
    await until("other callers to be served", () => query(as("app")));
    assert.equal((await expectFailure(() => query(as("other")))).code, Code.PermissionDenied);
    assert.deepEqual(await operate(url, "suspended"), { names: [], callers: ["api_key:other"] });
    await operate(url, "resume-caller", "api_key:other");
    await query(as("other"));
  });

  test("suspending an API key that is not configured warns, and lists the configured ones", async () => {
    for (const caller of ["api_key:Other", "api_key:othr@192.0.2.1"]) {
      const { code, stdout } = await runOperator(url, ["suspend-caller", caller]);
      assert.match(stdout, /^warning: no such API key is configured: .*\bother\b/);
      assert.equal(code, 3);
      await operate(url, "resume-caller", caller);
    }
    assert.deepEqual(await operate(url, "suspend-caller", "api_key:app@192.0.2.1"), { changed: true });
    await operate(url, "resume-caller", "api_key:app@192.0.2.1");
  });

  test("an admission token registers a reserved name, and suspending the name blocks its agent", async () => {
    await assert.rejects(registerAgent(url, "admin", as("app")));
    const admissionToken = (await runOperator(url, ["admission-token", "agent:admin"])).stdout.trim();
    const { headers } = await registerAgent(url, "admin", { ...as("app"), admissionToken });
    const mistyped = await runOperator(url, ["suspend-name", "admni"]);
    assert.match(mistyped.stdout, /^warning: no such name is registered: "admni"\.\n.*`resume-name`/);
    assert.equal(mistyped.code, 3);
    assert.deepEqual(await operate(url, "resume-name", "admni"), { changed: true });
    await operate(url, "suspend-name", "agent:admin");
    assert.equal((await expectFailure(() => query(as("app", headers)))).code, Code.PermissionDenied);
    await operate(url, "resume-name", "admin");
    await query(as("app", headers));
  });

  test("after `rotate-key`, new agent cards are signed with the new key and old ones still work", async () => {
    const earlier = await registerAgent(url, "earlier", as("app"));
    const { key } = await operate(url, "rotate-key", "--now");
    const later = await registerAgent(url, "later", as("app"));
    const signerOf = ({ card }) => JSON.parse(Buffer.from(card.signatures[0].protected, "base64url")).kid;
    assert.deepEqual(
      [earlier, later].map((agent) => signerOf(agent) === key),
      [false, true],
    );
    for (const { headers } of [earlier, later]) await query(as("app", headers));
  });

  test("an invalid command line fails with a readable error and the right exit code", async () => {
    for (const [words, code, error] of [
      [["stats"], 2, /unknown command "stats"/],
      [["backup"], 2, /takes one PLACE/],
      [["status", "--now"], 2, /no option --now/],
      [["topics", "--limit", "0"], 2, /from 1 to 1000/],
      [["status", "--url", "http://example.org"], 2, /must start with https/],
      [["status", "--url", "http://127.0.0.1:2"], 1, /cannot reach/],
      [["suspend-caller", "alice"], 1, /a caller must be api_key:/],
      [["suspend-name", "user:alice"], 2, /is a user/],
      [["devices", "agent:assistant"], 2, /is an agent/],
      [["devices", `user:~${"a".repeat(43)}`], 1, /is the hash of an id/],
      [["verify-backup", root], 1, /has no manifest.json/],
    ]) {
      const result = await runOperator(url, [...words, "--json"]);
      assert.equal(result.code, code, result.stderr);
      assert.match(JSON.parse(result.stdout).error, error);
    }
  });
});

test("`--help` and the operations guide list every command", async () => {
  const { code, stdout: help, stderr } = await runOperator("", ["--help"]);
  assert.equal(code, 0, stderr);
  const docs = fs.readFileSync(path.join(root, "docs/operations.md"), "utf8");
  for (const name of Object.keys(COMMANDS))
    assert.ok(help.includes(`\n  ${name} `) && docs.includes(`\`${name}`), name);
});

test("`status` shows an unavailable closed boundary as unknown rather than zero", async () => {
  const report = async (closedBoundary) => {
    const deployment = { call: async () => ({ error: null, objects: [], settings: [], closedBoundary }) };
    return (await COMMANDS.status.run({ deployment })).text;
  };
  assert.match(await report(null), /Closed boundary +unknown/);
  assert.match(await report(0), /Closed boundary +0/);
});
