// Runs `conclave deploy` and the real wrangler against an imitation of Cloudflare's API.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { parse } from "smol-toml";
import { checkSameDeployment } from "../../apps/cli/deploy/account.mjs";
import { JURISDICTIONS, LOCATIONS } from "../../apps/cli/deploy/questions.mjs";
import { SECRET_NAME } from "../../apps/cli/shared/variables.mjs";
import { Code, connect, failure } from "../support/clients.mjs";
import { Cloudflare } from "../support/cloudflare.mjs";
import { OLDEST_NODE, root } from "../support/project.mjs";
import { UserMachine, finished, ready } from "../support/release.mjs";
import { until } from "../support/until.mjs";

const SECRETS = ".conclave/secrets/chat.json";
const WITH_CREDENTIALS = 'name = "chat"\n[vars]\nCONCLAVE_IDENTIFIER = "x"\nCONCLAVE_AUTH_ENABLED = true\n';
const source = (name) => fs.readFileSync(path.join(root, name), "utf8");
const variable = (name, text) => ({ type: "plain_text", name, text });
const valuesOf = ({ bindings }, wanted) =>
  Object.fromEntries(bindings.filter(({ type }) => type === wanted).map(({ name, text }) => [name, text]));

describe("conclave deploy", () => {
  let user;
  let cloudflare;

  beforeEach(async () => {
    user = new UserMachine().unpack("conclave");
    cloudflare = new Cloudflare();
    Object.assign(user.env, await cloudflare.start(), { CLOUDFLARE_ACCOUNT_ID: cloudflare.accounts[0].id });
  });
  afterEach(async () => {
    cloudflare.stop();
    await user.stop();
  });

  test("asks, uploads a Worker that needs its key, and remembers the answers", async () => {
    delete user.env.CLOUDFLARE_ACCOUNT_ID;
    cloudflare.accounts.push({ id: "b".repeat(32), name: "Work" });
    user.write("app/index.html", "mine");
    user.write("app/.env", "private");
    const deploy = user.start(["deploy"], [process.execPath, "--import=data:text/javascript,process.stdin.isTTY=true"]);
    for (const [at, answer] of ["Not A Name", "chat", "", "weur", "", "2"].entries()) {
      await until(`question ${at + 1}`, () => deploy.stderr.split("] > ").length > at + 1 || deploy.process.exitCode);
      deploy.process.stdin.write(`${answer}\n`);
    }
    deploy.process.stdin.end();
    const output = await finished(deploy);
    assert.match(output, /https:\/\/chat\.example\.workers\.dev\/app\//);

    const [upload] = cloudflare.uploads;
    const { durable_objects, migrations } = parse(source("wrangler.toml"));
    assert.deepEqual(
      Object.keys(valuesOf(upload, "durable_object_namespace")),
      durable_objects.bindings.map(({ name }) => name),
    );
    assert.equal(upload.migrations.new_tag, migrations.at(-1).tag);
    assert.deepEqual(upload.modules, ["entry.js", "index_bg.wasm"]);
    assert.deepEqual(
      upload.files.filter((file) => file.startsWith("/app/")),
      ["/app/index.html"],
    );
    assert.ok(upload.files.includes("/client/index.js"));
    const { account_id, vars } = parse(user.read("conclave.toml"));
    assert.deepEqual([account_id, vars.CONCLAVE_LOCATION_HINT], [cloudflare.accounts[1].id, "weur"]);
    assert.deepEqual(valuesOf(upload, "plain_text"), { ...vars });

    const { secrets } = JSON.parse(user.read(SECRETS));
    assert.deepEqual(valuesOf(upload, "secret_text"), secrets);
    assert.equal(fs.statSync(user.file(SECRETS)).mode & 0o077, 0);
    for (const secret of Object.values(secrets)) assert.ok(!output.includes(secret));

    // The real Worker accepts what was uploaded.
    const flags = Object.entries({ ...vars, ...secrets }).map(([name, value]) => `--var=${name}=${value}`);
    const { router } = connect(await ready(user.start(["dev", ...flags])));
    assert.equal((await failure(() => router.getInstance({}))).code, Code.Unauthenticated);
    await router.getInstance({}, { headers: { authorization: `Bearer ${secrets.CONCLAVE_AUTH_API_KEY_app}` } });

    assert.match(await user.run(0, "wrangler", "secret", "list"), /CONCLAVE_OPERATOR_TOKEN/);
    assert.match(await user.run(1, "deploy", "--jurisdiction=eu"), /another value for CONCLAVE_JURISDICTION/);
  });

  test("a failed first deploy can be repeated, with the same identifier and secrets", async () => {
    const words = ["deploy", "--name=chat", "--access=open", "--jurisdiction=eu", "--shards=4", "--yes"];
    cloudflare.refused = /^PUT/;
    assert.match(await user.run(1, ...words), /did not finish/);
    const [
      {
        vars: { CONCLAVE_IDENTIFIER },
      },
      { secrets },
    ] = [parse(user.read("conclave.toml")), JSON.parse(user.read(SECRETS))];
    cloudflare.refused = undefined;
    await user.run(0, ...words);
    assert.deepEqual(valuesOf(cloudflare.worker, "plain_text"), {
      CONCLAVE_IDENTIFIER,
      CONCLAVE_OPEN: "true",
      CONCLAVE_JURISDICTION: "eu",
      CONCLAVE_SHARDS: "4",
    });
    assert.deepEqual(valuesOf(cloudflare.worker, "secret_text"), secrets);
  });

  test("makes a key when an open deployment is closed, and never reuses that of another deployment", async () => {
    cloudflare.worker = {
      migrationTag: "v1",
      bindings: [variable("CONCLAVE_IDENTIFIER", "x"), variable("CONCLAVE_OPEN", "true")],
    };
    user.write("conclave.toml", 'name = "chat"\nvars = { CONCLAVE_IDENTIFIER = "x", CONCLAVE_AUTH_ENABLED = true }');
    user.write(
      SECRETS,
      JSON.stringify({ owner: "another account", origins: [], secrets: { CONCLAVE_AUTH_API_KEY_app: "theirs" } }),
    );
    await user.run(0, "deploy");
    const { CONCLAVE_AUTH_API_KEY_app } = JSON.parse(user.read(SECRETS)).secrets;
    assert.notEqual(CONCLAVE_AUTH_API_KEY_app, "theirs");
    assert.deepEqual(valuesOf(cloudflare.worker, "secret_text"), { CONCLAVE_AUTH_API_KEY_app });
    assert.equal(fs.readdirSync(user.file(".conclave/secrets")).length, 2);
  });

  test("upgrades a running Worker only with its own settings, and leaves its secrets alone", async () => {
    cloudflare.worker = { migrationTag: "v1", bindings: [variable("CONCLAVE_IDENTIFIER", "first")] };
    assert.match(await user.run(1, "deploy", "--name=chat", "--yes"), /already has a Worker named "chat"/);
    assert.ok(!fs.existsSync(user.file("conclave.toml")));

    const ofCheckout = (identifier) =>
      source("wrangler.toml")
        .replace('"conclave"', '"chat"')
        .replace("conclave-local", identifier)
        .replace("# CONCLAVE_OPEN", "CONCLAVE_OPEN");
    user.write("conclave.toml", ofCheckout("second"));
    assert.match(await user.run(1, "deploy"), /CONCLAVE_IDENTIFIER cannot change.*"first"/);
    user.write("conclave.toml", ofCheckout("first"));
    cloudflare.refused = /deployments/;
    assert.match(await user.run(1, "deploy"), /cannot read your Cloudflare account/);
    assert.deepEqual(cloudflare.uploads, []);

    cloudflare.refused = undefined;
    await user.run(0, "deploy");
    assert.deepEqual(valuesOf(cloudflare.uploads[0], "secret_text"), {});
    assert.equal(user.read("conclave.toml"), ofCheckout("first"));
  });

  test("a dry run needs no account and saves nothing", async () => {
    delete user.env.CLOUDFLARE_API_TOKEN;
    cloudflare.refused = /./;
    assert.match(await user.run(0, "deploy", "--dry-run"), /Total Upload[^]*Workers Paid plan/);
    assert.deepEqual(fs.readdirSync(user.folder), ["node_modules"]);
  });

  test("uploads no variable that the Worker rejects", async () => {
    assert.match(
      await user.run(1, "deploy", "--var=CONCLAVE_SHARD=2", "--yes"),
      /error: .*CONCLAVE_SHARD: is not a variable/,
    );
    assert.ok(!fs.existsSync(user.file("conclave.toml")));
    for (const line of [
      "CONCLAVE_SHARDS = 0",
      'CONCLAVE_ALLOWED_ORIGINS = ["self"]',
      "CONCLAVE_AUTH_JWKS_REFRESH_SECONDS = 0",
    ]) {
      user.write("conclave.toml", `${WITH_CREDENTIALS}${line}`);
      assert.match(await user.run(1, "deploy", "--dry-run"), new RegExp(`error: .*${line.split(" ")[0]}: `));
    }
    assert.deepEqual(cloudflare.uploads, []);
  });

  test("accepts variables that need a secret, a server or Cloudflare itself", async () => {
    for (const lines of [
      'CONCLAVE_REGISTRY_POLICY = "claim:sub"\nCONCLAVE_AUTH_AUDIENCES = "chat"\nCONCLAVE_SHARDS = 4',
      'CONCLAVE_AUTH_JWKS_URL = "http://127.0.0.1:1/keys"\nCONCLAVE_JURISDICTION = "eu"\nCONCLAVE_LOCATION_HINT = "weur"',
    ]) {
      user.write("conclave.toml", `${WITH_CREDENTIALS}${lines}`);
      assert.doesNotMatch(await user.run(0, "deploy", "--dry-run"), /warning:/);
    }
    user.write("conclave.toml", `${WITH_CREDENTIALS}CONCLAVE_KEEPALIVE_INTERVAL_MS = 4_000_000`);
    assert.match(await user.run(0, "deploy", "--dry-run"), /warning: .*CONCLAVE_MAX_PONG_WAIT_MS: /);
  });

  test("says what is wrong before it uploads", async () => {
    assert.match(await user.run(2, "deploy"), /add --yes/);
    assert.match(await user.run(2, "deploy", "--location=moon", "--yes"), /--location must be one of/);
    assert.match(await user.run(2, "deploy", "--var=CONCLAVE_REGISTRY_SEED=x", "--yes"), /secret put/);
    assert.match(await finished(user.start(["deploy"], [OLDEST_NODE]), 1), /needs Node 22/);
    user.write("conclave.toml", "name = ");
    assert.match(await user.run(1, "deploy"), /error: conclave\.toml: /);
    user.write("conclave.toml", 'name = "chat"\nvars.CONCLAVE_IDENTIFIER = "x"');
    assert.match(await user.run(1, "deploy"), /would refuse every call/);
    const open = 'name = "chat"\n[vars]\nCONCLAVE_IDENTIFIER = "x"\nCONCLAVE_OPEN = true\n';
    user.write("conclave.toml", `${open}workers_dev = false`);
    assert.match(await user.run(1, "deploy"), /workers_dev is not a variable.*above \[vars\]/);
    user.write("conclave.toml", `${open}CONCLAVE_REGISTRY_SEED = "x"`);
    assert.match(await user.run(1, "deploy"), /secret put CONCLAVE_REGISTRY_SEED/);
  });
});

test("a deploy may not replace a foreign Worker, leave a jurisdiction or drop a bucket", () => {
  const settings = { name: "chat", vars: { CONCLAVE_IDENTIFIER: "x" } };
  const [identifier, bucket] = [
    variable("CONCLAVE_IDENTIFIER", "x"),
    { type: "r2_bucket", name: "ARCHIVE", bucket_name: "old" },
  ];
  assert.throws(() => checkSameDeployment(settings, []), /not a Conclave deployment/);
  assert.throws(
    () => checkSameDeployment(settings, [identifier, variable("CONCLAVE_JURISDICTION", "eu")]),
    /JURISDICTION cannot change/,
  );
  assert.throws(() => checkSameDeployment(settings, [identifier, bucket]), /bucket old/);
  checkSameDeployment({ ...settings, r2_buckets: [{ binding: "ARCHIVE", bucket_name: "old" }] }, [identifier, bucket]);
});

test("the secrets and places that deploy knows are those of the configuration page", () => {
  for (const [row, name] of source("docs/configuration.md").matchAll(/^\| `(CONCLAVE_.+?)`.*/gm)) {
    assert.equal(SECRET_NAME.test(name), row.includes("| Secret."), name);
  }
  for (const [name, offered] of Object.entries({ LOCATION_HINT: LOCATIONS, JURISDICTION: JURISDICTIONS })) {
    const row = source("docs/configuration.md")
      .split("\n")
      .find((line) => line.startsWith(`| \`CONCLAVE_${name}\``));
    assert.deepEqual(row.split("|")[2].match(/(?<=`)[\w-]+(?=`)/g), offered);
  }
});
