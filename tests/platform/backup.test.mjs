// Tests backup and restore through the command line, on the runtime's own SQLite.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { registerAgent } from "../support/agents.mjs";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { readPages } from "../../apps/cli/operate/backup.mjs";
import { BackupArchive } from "../../apps/cli/operate/backup_archive.mjs";
import { COMMANDS } from "../../apps/cli/operate/commands.mjs";
import { DeploymentClient as OperatorLink } from "../../apps/cli/operate/deployment_client.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { groupId, groupMessage, groupTopic } from "../support/envelopes.mjs";
import { BACKUP_KEY, OPERATOR, operate, postCommand, runOperator } from "../support/operator.mjs";

// Some tests read or write a backup in this process.
Object.assign(process.env, BACKUP_KEY, { CONCLAVE_BACKUP_PUBLIC_KEY: "" });

/**
 * Starts an in-memory S3 server that supports GET and PUT, and returns the environment variables for using it. `fault`
 * can return an HTTP status to make a request fail.
 */
async function startBucket(context, fault) {
  const files = new Map();
  const server = http.createServer(async (request, response) => {
    const body = await buffer(request);
    const isSigned = request.headers.authorization?.startsWith("AWS4-HMAC-SHA256 Credential=key-id/");
    const status = isSigned ? await fault(request) : 403;
    if (status) return response.writeHead(status).end("<Error><Message>Not now</Message></Error>");
    if (request.method === "GET")
      return response.writeHead(files.has(request.url) ? 200 : 404).end(files.get(request.url));
    files.set(request.url, body);
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  return {
    R2_ENDPOINT: `http://127.0.0.1:${server.address().port}`,
    R2_ACCESS_KEY_ID: "key-id",
    R2_SECRET_ACCESS_KEY: "secret",
  };
}

describe("backup and restore", () => {
  const folder = temporaryFolder();
  const groups = Array.from({ length: 12 }, groupId);
  const state = path.join(folder.path, "state");
  // A shard randomly rounds each caller's usage to multiples of 1/256 of the budget. This budget is small enough that
  // the first publish always writes a usage row.
  const variables = { ...OPERATOR, CONCLAVE_BUDGET_MIB: "64" };
  const start = (state) => Deployment.start({ shards: 2, state, variables });
  let deployment;

  const sayToAll = (text) =>
    connect(deployment.url).publish.publish({ envelopes: groups.map((group) => groupMessage(group, text)) });
  const readAll = (url = deployment.url) =>
    Promise.all(
      groups.map(
        async (group) =>
          (await connect(url).query.query({ queries: [{ topic: groupTopic(group) }], limit: 100 })).envelopes,
      ),
    );

  before(async () => {
    deployment = await start(state);
    // Publish enough data to fill several backup pages.
    await sayToAll("x".repeat(250_000));
  });
  after(async () => {
    await deployment?.stop();
    folder.remove();
  });

  test("restoring to an empty deployment copies envelopes and the Registry key, with a new Router id", async (context) => {
    const place = path.join(folder.path, "whole");
    await operate(deployment.url, "backup", place);
    assert.equal(fs.statSync(path.join(place, "registry/000000.page.age")).mode & 0o077, 0);
    const empty = await start();
    context.after(() => empty.stop());
    const { routerInstance } = await operate(empty.url, "restore", place);
    const old = connect(deployment.url);
    const restored = connect(empty.url);
    assert.deepEqual(await readAll(empty.url), await readAll());
    assert.deepEqual(await restored.registry.getSigner({}), await old.registry.getSigner({}));
    assert.equal((await restored.router.getInstance({})).routerInstanceId, routerInstance);
    assert.notEqual((await old.router.getInstance({})).routerInstanceId, routerInstance);
  });

  test("a backup does not contain the IP addresses of callers", async () => {
    const place = path.join(folder.path, "private");
    await registerAgent(deployment.url, "alice");
    assert.equal((await operate(deployment.url, "callers")).callers[0].caller, "ip:127.0.0.1");
    await operate(deployment.url, "backup", place);
    const archive = new BackupArchive(place);
    const pages = [];
    await readPages(archive, await archive.readManifest(), "Read", async (object, _, page) =>
      pages.push({ object, page }),
    );
    const having = (text) => pages.filter(({ page }) => page.includes(text)).map(({ object }) => object);
    assert.deepEqual([having("alice"), having("127.0.0.1")], [["registry"], []]);
  });

  test("backup refuses to overwrite, and restore requires confirmation and undamaged files", async () => {
    const place = path.join(folder.path, "damaged");
    const errorOf = async (...words) => (await runOperator(deployment.url, [...words, place])).stderr;
    await operate(deployment.url, "backup", place);
    const { routerInstance } = await postCommand(deployment.url, "status");
    assert.match(await errorOf("backup"), /already contains a backup/);
    assert.match(await errorOf("restore"), /needs confirmation/);
    fs.appendFileSync(path.join(place, "shard-1/000000.page.age"), "x");
    assert.match(await errorOf("restore", "--yes"), /shard-1\/000000.page.age cannot be decrypted/);
    fs.appendFileSync(path.join(place, "manifest.json.age"), "x");
    assert.match(await errorOf("verify-backup"), /manifest.json.age cannot be decrypted/);
    assert.equal((await postCommand(deployment.url, "status")).routerInstance, routerInstance);
  });

  test("a backup to a bucket is a consistent snapshot despite concurrent writes and a crash", async (context) => {
    const expected = await readAll();
    const disturb = async () => {
      await sayToAll("after the snapshot");
      for (const group of groups.slice(-3))
        await postCommand(deployment.url, "delete-topic", {
          topic: Buffer.from(groupTopic(group).topic).toString("hex"),
        });
      await deployment.killRuntime();
    };
    let disturbed;
    const bucket = await startBucket(
      context,
      ({ method }) => method === "PUT" && (disturbed ?? (disturbed = disturb()).then(() => 503)),
    );
    for (const command of ["backup", "restore"]) {
      const { code, stderr } = await runOperator(deployment.url, [command, "r2://bucket/a day", "--yes"], bucket);
      assert.equal(code, 0, stderr);
    }
    assert.deepEqual(await readAll(), expected);
  });

  test("restore fails early without the Registry seed, or with --keep-registry if the keys differ", async (context) => {
    const place = path.join(folder.path, "seeded");
    const seeded = await Deployment.start({
      shards: 2,
      variables: { ...OPERATOR, CONCLAVE_REGISTRY_SEED: Buffer.alloc(32, 7).toString("base64url") },
    });
    context.after(() => seeded.stop());
    await operate(seeded.url, "backup", place);
    assert.match(
      (await runOperator(deployment.url, ["restore", place, "--yes", "--replace-registry"])).stderr,
      /needs the CONCLAVE_REGISTRY_SEED/,
    );
    assert.match(
      (await runOperator(deployment.url, ["restore", place, "--yes", "--keep-registry"])).stderr,
      /cannot be kept/,
    );
    await sayToAll("still serving");
    await operate(seeded.url, "restore", place);
  });

  test("restore rejects an unsupported Registry schema or wire version without stopping the service", async () => {
    const manifest = await postCommand(deployment.url, "backup-begin");
    await postCommand(deployment.url, "backup-end");
    const link = new OperatorLink(deployment.url, OPERATOR.CONCLAVE_OPERATOR_TOKEN);
    const begin = (change) => link.call("restore-begin", { ...manifest, ...change });
    const schemaVersions = { ...manifest.schemaVersions, registry: 2 };
    await assert.rejects(begin({ schemaVersions }), /schema version 2 for "registry"/);
    await assert.rejects(begin({ registry: { ...manifest.registry, wireVersion: "2020.101.0" } }), /wire version/);
    await sayToAll("not stopped");
  });

  test("an empty deployment with CONCLAVE_REGISTRY_KEY rejects publishes until its backup is restored", async (context) => {
    const place = path.join(folder.path, "pinned");
    // Pretend that the deployment is remote, because the advice to set CONCLAVE_REGISTRY_KEY counts as a warning only
    // for a remote URL.
    const remote = new OperatorLink(deployment.url, OPERATOR.CONCLAVE_OPERATOR_TOKEN);
    const { text, hasWarnings } = await COMMANDS.backup.run({
      deployment: {
        url: "https://example.org",
        call: remote.call.bind(remote),
        callWithData: remote.callWithData.bind(remote),
      },
      argument: place,
      backendOnly: true,
    });
    assert.ok(hasWarnings);
    const [, CONCLAVE_REGISTRY_KEY] = /CONCLAVE_REGISTRY_KEY=(\S+)/.exec(text);
    const lost = await Deployment.start({ shards: 1, variables: { ...OPERATOR, CONCLAVE_REGISTRY_KEY } });
    context.after(() => lost.stop());
    const publish = () => connect(lost.url).publish.publish({ envelopes: [groupMessage(groups[0], "too early")] });
    await assert.rejects(publish(), { code: Code.Unavailable, message: /waiting for a restore/ });
    const status = await runOperator(lost.url, ["status"]);
    assert.equal(status.code, 3);
    assert.match(status.stdout, /waiting for a restore[^]*operate restore PLACE/);
    const foreign = await runOperator(lost.url, ["restore", path.join(folder.path, "seeded"), "--yes"]);
    assert.match(foreign.stderr, /the backup has the key .* but CONCLAVE_REGISTRY_KEY is/);
    await operate(lost.url, "restore", place);
    await publish();
    assert.deepEqual((await operate(lost.url, "status")).warnings, []);
    assert.doesNotMatch((await runOperator(lost.url, ["backup", `${place}-2`])).stdout, /CONCLAVE_REGISTRY_KEY/);
  });

  test("restore recovers the shard count of a resharded deployment that was wiped and then used", async (context) => {
    const place = path.join(folder.path, "resharded");
    const publish = (url, text) =>
      connect(url).publish.publish({ envelopes: groups.map((group) => groupMessage(group, text)) });
    let site = await Deployment.start({ shards: 1, variables: OPERATOR });
    context.after(() => site.stop());
    const restart = async (added) => {
      await site.stop();
      site = await Deployment.start({ shards: 1, state: `${place}-state`, variables: { ...OPERATOR, ...added } });
    };
    await publish(site.url, "kept");
    await operate(site.url, "reshard", "4");
    const expected = await readAll(site.url);
    const { registry } = await operate(site.url, "backup", place);

    await restart({});
    await publish(site.url, "after the loss");
    await restart({ CONCLAVE_REGISTRY_KEY: registry.firstKey });
    const warned = await runOperator(site.url, ["status"]);
    assert.match(warned.stdout, /its key does not match CONCLAVE_REGISTRY_KEY.*restore/);
    const { stdout, stderr } = await runOperator(site.url, ["restore", place, "--yes", "--replace-registry"]);
    assert.match(stdout, /number of shards from 1 to 4/, stderr);
    assert.deepEqual(await readAll(site.url), expected);
    await publish(site.url, "after the restore");
    const { shards, warnings } = await operate(site.url, "status");
    assert.deepEqual({ shards, warnings }, { shards: 4, warnings: [] });
  });

  test("restore --keep-registry preserves the Registry, and sequence ids resume from the clock", async () => {
    const place = path.join(folder.path, "kept");
    const expected = await readAll();
    const { takenMs } = await operate(deployment.url, "backup", place);
    await sayToAll("lost");
    await postCommand(deployment.url, "suspend-name", { name: "spammer" });
    await operate(deployment.url, "restore", place, "--keep-registry");
    assert.deepEqual(await readAll(), expected);
    assert.deepEqual((await operate(deployment.url, "suspended")).names, ["spammer"]);
    const [{ cursor }] = (await sayToAll("new")).envelopeMetas;
    assert.ok(cursor.sequenceId > takenMs * 1024);
    assert.deepEqual((await readAll())[0].at(-1).meta.cursor, cursor);
  });

  test("restore rejects --keep-registry together with --replace-registry", async () => {
    const { code, stderr } = await runOperator(deployment.url, [
      "restore",
      "any",
      "--keep-registry",
      "--replace-registry",
    ]);
    assert.equal(code, 2);
    assert.match(stderr, /cannot be used together/);
  });

  test("abort-backup ends a backup that was started but never finished", async () => {
    await postCommand(deployment.url, "backup-begin");
    assert.match((await runOperator(deployment.url, ["status"])).stdout, /backing-up/);
    await operate(deployment.url, "abort-backup");
    assert.doesNotMatch((await runOperator(deployment.url, ["status"])).stdout, /backing-up/);
  });

  test("the deployment keeps serving after a backup fails", async (context) => {
    const bucket = await startBucket(context, ({ method }) => method === "PUT" && 403);
    assert.match(
      (await runOperator(deployment.url, ["backup", "r2://bucket"], bucket)).stderr,
      /cannot write r2:\/\/bucket\/.*: Not now/,
    );
    const { objects } = await postCommand(deployment.url, "status");
    assert.deepEqual(new Set(objects.map(({ state }) => state)), new Set(["serving"]));
  });

  test("after an interrupted restore, calls fail with UNAVAILABLE across restarts until it is rerun", async (context) => {
    const expected = await readAll();
    let reads = 0;
    // The page is read twice, first to verify it and then to restore it. Fail the second read.
    const bucket = await startBucket(
      context,
      ({ method, url }) => method === "GET" && url.endsWith("shard-1/000000.page.age") && ++reads === 2 && 403,
    );
    const run = (...words) => runOperator(deployment.url, [...words, "r2://bucket", "--yes"], bucket);
    await run("backup");
    assert.match((await run("restore", "--replace-registry")).stderr, /run this command again/);
    await deployment.stop();
    deployment = await start(state);
    const status = await runOperator(deployment.url, ["status"]);
    assert.equal(status.code, 3, status.stderr);
    assert.match(status.stdout, /a restore has not finished/);
    for (const call of [readAll, () => sayToAll("too early"), () => connect(deployment.url).registry.getSigner({})]) {
      assert.equal((await expectFailure(call)).code, Code.Unavailable);
    }
    assert.equal((await run("restore")).code, 0);
    assert.deepEqual(await readAll(), expected);
  });
});
