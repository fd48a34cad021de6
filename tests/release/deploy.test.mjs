// Runs `conclave deploy` and the real wrangler against a mock of Cloudflare's API.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { SECRET_NAME } from "../../apps/cli/shared/variables.mjs";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Cloudflare } from "../support/cloudflare.mjs";
import { OLDEST_NODE, root } from "../support/project.mjs";
import { UserMachine, waitForExit, waitUntilReady } from "../support/release.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const SECRETS = ".conclave/secrets/chat.json";
const KEYS = "registry-keys.json";
const OTHER_KEY = `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${"B".repeat(42)}A`;
const CLASSES = ["ConclaveRegistry", "ConclaveSequencer", "ConclaveShard"];
const WITH_CREDENTIALS = { CONCLAVE_IDENTIFIER: "x", CONCLAVE_AUTH_ENABLED: true };
const source = (name) => fs.readFileSync(path.join(root, name), "utf8");
const variable = (name, text) => ({ type: "plain_text", name, text });
const secret = (name, text) => ({ type: "secret_text", name, text });
const objects = (name, class_name = name) => ({ type: "durable_object_namespace", name, class_name });
const valuesOf = ({ bindings }, wanted) =>
  Object.fromEntries(bindings.filter(({ type }) => type === wanted).map(({ name, text }) => [name, text]));

const CONFIG = {
  name: "chat",
  main: "worker.js",
  compatibility_date: "2026-11-17",
  compatibility_flags: ["no_web_socket_compression", "global_fetch_strictly_public"],
  durable_objects: { bindings: CLASSES.map((name) => ({ name, class_name: name })) },
  migrations: [{ tag: "v1", new_sqlite_classes: CLASSES }],
};

describe("conclave deploy", () => {
  let user;
  let cloudflare;
  const configure = (vars, more) =>
    user.write("wrangler.jsonc", `// Mine.\n${JSON.stringify({ ...CONFIG, vars, ...more })}`);
  const livePin = () => valuesOf(cloudflare.worker, "secret_text").CONCLAVE_REGISTRY_KEY;
  const recordedKeys = () => JSON.parse(user.read(KEYS)).map(({ worker, key }) => [worker, key]);
  const record = (key) =>
    user.write(KEYS, JSON.stringify([{ account: cloudflare.accounts[0].id, worker: "chat", identifier: "x", key }]));
  /** Makes the account contain a running backend that also has the bindings `more`. */
  const runBackend = (...more) => {
    const bindings = [variable("CONCLAVE_IDENTIFIER", "x"), ...CLASSES.map((name) => objects(name)), ...more];
    cloudflare.worker = { migrationTag: "v1", bindings };
  };

  beforeEach(async () => {
    user = new UserMachine().unpack("conclave").link("wrangler");
    user.write(
      "worker.js",
      `import { routeConclave } from "conclave/worker";
      export { ${CLASSES} } from "conclave/worker";
      export default { fetch: (request, env, ctx) => routeConclave(request, env, ctx) };`,
    );
    cloudflare = new Cloudflare();
    Object.assign(user.env, await cloudflare.start(), { CLOUDFLARE_ACCOUNT_ID: cloudflare.accounts[0].id });
    user.env.NODE_OPTIONS += ` --import=${new URL("../support/workers_dev.mjs", import.meta.url)}`;
  });
  afterEach(async () => {
    cloudflare.stop();
    await user.stop();
  });

  test("asks for confirmation before the first deploy, then uploads the Worker with new secrets", async () => {
    delete user.env.CLOUDFLARE_ACCOUNT_ID;
    const vars = { CONCLAVE_IDENTIFIER: "x", CONCLAVE_AUTH_ENABLED: "true", GREETING: "mine" };
    configure(vars);
    user.write(".dev.vars", "LOCAL_ONLY=yes");
    const written = user.read("wrangler.jsonc");
    const deploy = user.start(["deploy"], [process.execPath, "--import=data:text/javascript,process.stdin.isTTY=true"]);
    // Allow extra time, because the command runs wrangler several times before it prompts.
    await until(
      "the question",
      () => deploy.stderr.includes('Type "deploy"') || deploy.process.exitCode,
      4 * DEFAULT_DEADLINE_MS,
    );
    assert.deepEqual(cloudflare.uploads, []);
    deploy.process.stdin.end("deploy\n");
    const output = await waitForExit(deploy);
    assert.match(output, /cannot be moved/);
    assert.match(output, /conclave check https:\/\/chat\.example\.workers\.dev\/conclave/);

    const [upload] = cloudflare.uploads;
    assert.deepEqual(Object.keys(valuesOf(upload, "durable_object_namespace")), CLASSES);
    assert.equal(upload.modules.filter((name) => name.endsWith(".wasm")).length, 1);
    assert.equal(upload.files, undefined, "none of our pages takes a path of the user's domain");
    assert.deepEqual(valuesOf(upload, "plain_text"), vars);
    assert.equal(user.read("wrangler.jsonc"), written);
    assert.deepEqual(cloudflare.codeUpdateStrategy, { mode: "immediate" });

    const { secrets } = JSON.parse(user.read(SECRETS));
    assert.deepEqual(valuesOf(upload, "secret_text"), secrets);
    assert.equal(fs.statSync(user.file(SECRETS)).mode & 0o077, 0);
    for (const value of Object.values(secrets)) assert.ok(!output.includes(value));

    // Check that the real Worker accepts the uploaded variables and secrets.
    const flags = Object.entries({ ...vars, ...secrets }).map(([name, value]) => `--var=${name}=${value}`);
    const { router } = connect(await waitUntilReady(user.start(["dev", ...flags])));
    assert.equal((await expectFailure(() => router.getInstance({}))).code, Code.Unauthenticated);
    await router.getInstance({}, { headers: { authorization: `Bearer ${secrets.CONCLAVE_AUTH_API_KEY_app}` } });
  });

  test("retrying a failed first deploy reuses the same secrets", async () => {
    configure({ CONCLAVE_IDENTIFIER: "x" });
    cloudflare.rejected = /^PUT/;
    assert.match(await user.run(1, "deploy", "--yes"), /your `authenticate` accepts[^]*did not finish/);
    const { secrets } = JSON.parse(user.read(SECRETS));
    cloudflare.rejected = undefined;
    await user.run(0, "deploy", "--yes");
    assert.deepEqual(Object.keys(secrets), ["CONCLAVE_OPERATOR_TOKEN"]);
    assert.deepEqual(valuesOf(cloudflare.uploads[0], "secret_text"), secrets);
  });

  test("on the free plan, advises changing the plan instead of removing the CPU limit", async () => {
    configure({ CONCLAVE_IDENTIFIER: "x" }, { limits: { cpu_ms: 300_000 } });
    cloudflare.isFreePlan = true;
    assert.match(await user.run(1, "deploy", "--yes"), /error: .*on the free plan.*Workers Paid plan.*Do not remove/);
    assert.deepEqual(cloudflare.uploads, []);
  });

  test("generates an API key when authentication is enabled, instead of reusing another deployment's", async () => {
    cloudflare.worker = {
      migrationTag: "v1",
      bindings: [variable("CONCLAVE_IDENTIFIER", "x"), variable("CONCLAVE_ALLOW_ANONYMOUS", "true")],
    };
    configure(WITH_CREDENTIALS);
    user.write(
      SECRETS,
      JSON.stringify({ owner: "another account", origins: [], secrets: { CONCLAVE_AUTH_API_KEY_app: "theirs" } }),
    );
    cloudflare.worker.bindings.push(secret("CONCLAVE_REGISTRY_KEY", cloudflare.registryKey));
    assert.match(await user.run(0, "deploy"), /is pinned, but is not recorded/);
    const { CONCLAVE_AUTH_API_KEY_app } = JSON.parse(user.read(SECRETS)).secrets;
    assert.notEqual(CONCLAVE_AUTH_API_KEY_app, "theirs");
    assert.deepEqual(valuesOf(cloudflare.uploads[0], "secret_text"), { CONCLAVE_AUTH_API_KEY_app });
    assert.equal(fs.readdirSync(user.file(".conclave/secrets")).length, 2);
  });

  test("an upgrade uploads no secrets, and fails if the Cloudflare account cannot be read", async () => {
    runBackend(secret("CONCLAVE_REGISTRY_KEY", OTHER_KEY));
    record(OTHER_KEY);
    configure({ CONCLAVE_IDENTIFIER: "x" });
    cloudflare.rejected = /deployments/;
    assert.match(await user.run(1, "deploy"), /cannot read your Cloudflare account/);
    assert.deepEqual(cloudflare.uploads, []);

    cloudflare.rejected = undefined;
    assert.doesNotMatch(await user.run(0, "deploy"), /warning: the Registry/);
    assert.deepEqual(valuesOf(cloudflare.uploads[0], "secret_text"), {});
    assert.deepEqual(cloudflare.codeUpdateStrategy, { mode: "immediate" });
    assert.equal(livePin(), OTHER_KEY);
  });

  test("pins a recreated Worker to the recorded key in its first upload, with the app's own update strategy", async () => {
    record(OTHER_KEY);
    const code_update_strategy = { mode: "deferred", max_delay: 30 };
    configure({ CONCLAVE_IDENTIFIER: "x" }, { durable_objects: { ...CONFIG.durable_objects, code_update_strategy } });
    assert.match(await user.run(0, "deploy", "--yes"), /will wait for you to restore a backup/);
    assert.equal(valuesOf(cloudflare.uploads[0], "secret_text").CONCLAVE_REGISTRY_KEY, OTHER_KEY);
    assert.equal(livePin(), OTHER_KEY);
    assert.deepEqual(recordedKeys(), [["chat", OTHER_KEY]]);
    assert.deepEqual(cloudflare.codeUpdateStrategy, code_update_strategy);
  });

  test("deploys to a Worker that has no version, and pins its key once its address responds", async () => {
    cloudflare.hasEmptyWorker = true;
    cloudflare.unreachableRequests = 2;
    configure({ CONCLAVE_IDENTIFIER: "x" });
    assert.doesNotMatch(await user.run(0, "deploy", "--yes"), /will replace its code/);
    assert.equal(livePin(), cloudflare.registryKey);
    assert.deepEqual(recordedKeys(), [["chat", cloudflare.registryKey]]);

    await waitForExit(user.spawn(["node", "node_modules/wrangler/bin/wrangler.js", "deploy"]));
    assert.equal(cloudflare.uploads.length, 2);
    assert.equal(livePin(), cloudflare.registryKey, "a plain `wrangler deploy` keeps the pin");
  });

  test("pins another environment to its own key, in its own account and at the address in --url", async () => {
    record(OTHER_KEY);
    cloudflare.prefix = "/backend";
    const vars = { CONCLAVE_IDENTIFIER: "x" };
    const staging = { account_id: "b".repeat(32), vars, durable_objects: CONFIG.durable_objects };
    configure(vars, { account_id: cloudflare.accounts[0].id, env: { staging } });
    const url = "https://chat-staging.example.workers.dev/backend";
    const output = await user.run(0, "deploy", "--yes", "--env=staging", `--url=${url}`);
    assert.match(output, /empty deployment with a new key, although the Worker "chat"/);
    assert.equal(livePin(), cloudflare.registryKey);
    assert.deepEqual(recordedKeys(), [
      ["chat", OTHER_KEY],
      ["chat-staging", cloudflare.registryKey],
    ]);
    assert.deepEqual([...cloudflare.usedAccounts], [staging.account_id]);
  });

  test("pins a running backend's real key, and exits with 3 until it has the operator token", async () => {
    const token = "t".repeat(32);
    runBackend(secret("CONCLAVE_OPERATOR_TOKEN", token));
    configure({ CONCLAVE_IDENTIFIER: "x" });
    const flags = ["--fresh", "--var=CONCLAVE_IDENTIFIER=x", `--var=CONCLAVE_OPERATOR_TOKEN=${token}`];
    const dev = () => waitUntilReady(user.start(["dev", ...flags]));
    cloudflare.backend = await dev();
    assert.match(await user.run(3, "deploy"), /Deployed "chat"[^]*is not pinned: .*set CONCLAVE_OPERATOR_TOKEN/);
    assert.equal(livePin(), undefined);

    user.env.CONCLAVE_OPERATOR_TOKEN = token;
    await user.run(0, "deploy");
    const { thumbprintUri } = await connect(cloudflare.backend).registry.getSigner({});
    assert.equal(livePin(), thumbprintUri);
    assert.deepEqual(recordedKeys(), [["chat", thumbprintUri]]);

    const local = await connect(await dev()).registry.getSigner({});
    assert.notEqual(local.thumbprintUri, thumbprintUri, "a local run is not pinned");
  });

  test("records the key even if it cannot be pinned, so that the next deploy pins it", async () => {
    configure({ CONCLAVE_IDENTIFIER: "x" });
    cloudflare.rejected = /^PUT .*secrets$/;
    assert.match(await user.run(3, "deploy", "--yes"), /is not pinned: wrangler could not set CONCLAVE_REGISTRY_KEY/);
    assert.deepEqual(recordedKeys(), [["chat", cloudflare.registryKey]]);
  });

  test("fails without uploading if a binding would point at other data", async () => {
    runBackend({ type: "r2_bucket", name: "ConclaveArchive", bucket_name: "old" });
    const r2_buckets = [{ binding: "ConclaveArchive", bucket_name: "old", jurisdiction: "eu" }];
    // The applied migration must not count as a deletion.
    const migrations = [
      { tag: "trial", new_sqlite_classes: CLASSES },
      { tag: "reset", deleted_classes: CLASSES },
      ...CONFIG.migrations,
    ];
    configure({ CONCLAVE_IDENTIFIER: "x" }, { r2_buckets, migrations });
    assert.match(await user.run(1, "deploy"), /existing data in the bucket old.*without a `jurisdiction`/);
    assert.deepEqual(cloudflare.uploads, []);
  });

  test("refuses to replace an unrelated Worker without --yes, or to choose between several accounts", async () => {
    configure(WITH_CREDENTIALS);
    cloudflare.worker = { bindings: [] };
    assert.match(await user.run(1, "deploy"), /add --yes[^]*Worker named "chat" that does not use Conclave/);
    delete user.env.CLOUDFLARE_ACCOUNT_ID;
    cloudflare.accounts.push({ id: "b".repeat(32), name: "Work" });
    assert.match(await user.run(1, "deploy", "--yes"), /set `account_id`[^]*b{32} {2}Work/);
    assert.deepEqual(cloudflare.uploads, []);
  });

  test("a dry run needs no account, saves no secrets, and accepts production-only settings", async () => {
    delete user.env.CLOUDFLARE_API_TOKEN;
    cloudflare.rejected = /./;
    for (const vars of [
      {
        CONCLAVE_REGISTRY_POLICY: "claim:sub",
        CONCLAVE_AUTH_AUDIENCES: "chat",
        CONCLAVE_AUTH_ISSUERS: "login",
        CONCLAVE_SHARDS: 4,
      },
      {
        CONCLAVE_AUTH_JWKS_URL: "http://127.0.0.1:1/keys",
        CONCLAVE_JURISDICTION: "eu",
        CONCLAVE_LOCATION_HINT: "weur",
      },
    ]) {
      configure({ ...WITH_CREDENTIALS, ...vars });
      const output = await user.run(0, "deploy", "--dry-run");
      assert.match(output, /Total Upload[^]*Workers Paid plan/);
      assert.doesNotMatch(output, /warning:/);
    }
    configure({ ...WITH_CREDENTIALS, CONCLAVE_KEEPALIVE_INTERVAL_MS: 4_000_000 }, { compatibility_flags: [] });
    assert.match(
      await user.run(0, "deploy", "--dry-run"),
      /warning: .*CONCLAVE_MAX_PONG_WAIT_MS: [^]*warning: add "no_web_socket_compression"/,
    );
    assert.ok(!fs.existsSync(user.file(".conclave")));
  });

  test("fails without uploading if a variable is unknown or invalid", async () => {
    for (const [name, value] of Object.entries({
      CONCLAVE_SHARD: 2,
      CONCLAVE_SHARDS: 0,
      CONCLAVE_ALLOWED_ORIGINS: ["self"],
      CONCLAVE_AUTH_JWKS_REFRESH_SECONDS: 0,
    })) {
      configure({ ...WITH_CREDENTIALS, [name]: value });
      assert.match(await user.run(1, "deploy", "--yes"), new RegExp(`error: .*${name}: `));
    }
    assert.deepEqual(cloudflare.uploads, []);
  });

  test("reports an old Node version, an invalid configuration or a missing wrangler", async () => {
    assert.match(await waitForExit(user.start(["deploy"], [OLDEST_NODE]), 1), /needs Node 22/);
    assert.match(await user.run(1, "deploy"), /no wrangler\.jsonc found in this folder; run `conclave init`/);
    user.write("wrangler.jsonc", '{ "name": ');
    assert.match(await user.run(1, "deploy"), /error: wrangler cannot read .*wrangler\.jsonc:1/);
    configure({});
    assert.match(await user.run(1, "deploy"), /CONCLAVE_IDENTIFIER is missing/);
    configure({ ...WITH_CREDENTIALS, CONCLAVE_REGISTRY_SEED: "x" });
    assert.match(await user.run(1, "deploy"), /secret put CONCLAVE_REGISTRY_SEED/);
    configure(WITH_CREDENTIALS, { durable_objects: { bindings: CONFIG.durable_objects.bindings.slice(0, 2) } });
    assert.match(await user.run(1, "deploy"), /the binding .*"ConclaveShard".* is missing/);
    fs.rmSync(user.file("node_modules/wrangler"));
    assert.match(await user.run(1, "deploy"), /npm install --save-dev wrangler/);
  });
});

test("SECRET_NAME matches exactly the variables that docs/configuration.md marks as secret", () => {
  for (const [row, name] of source("docs/configuration.md").matchAll(/^\| `(CONCLAVE_.+?)`.*/gm)) {
    assert.equal(SECRET_NAME.test(name), row.includes("| Secret."), name);
  }
});
