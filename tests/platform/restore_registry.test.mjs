// Tests when `restore` keeps the Registry, that it never brings back erased topics, and that sealing keys last.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { after, before, test } from "node:test";
import { brotliDecompressSync } from "node:zlib";
import { summarizeManifest } from "../../apps/cli/operate/backup.mjs";
import { BackupArchive } from "../../apps/cli/operate/backup_archive.mjs";
import { DeploymentClient } from "../../apps/cli/operate/deployment_client.mjs";
import { eraseTopics } from "../../apps/cli/operate/erased_data.mjs";
import { registerAgent } from "../support/agents.mjs";
import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { groupId, groupMessage, groupTopic } from "../support/envelopes.mjs";
import { BACKUP_KEY, OPERATOR, operate, postCommand, runOperator } from "../support/operator.mjs";
import { WITH_USERS, sealingKey } from "../support/users.mjs";

const folder = temporaryFolder();
const older = path.join(folder.path, "older");
const newer = path.join(folder.path, "newer");
const erased = groupId();
const kept = groupId();
const start = () => Deployment.start({ shards: 2, variables: OPERATOR });
const linkTo = ({ url }) => new DeploymentClient(url, OPERATOR.CONCLAVE_OPERATOR_TOKEN);
const hexTopic = (group) => Buffer.from(groupTopic(group).topic).toString("hex");
const suspendedNames = async ({ url }) => (await postCommand(url, "suspended")).names;
const envelopeCounts = ({ url }) =>
  Promise.all(
    [erased, kept].map(
      async (group) =>
        (await connect(url).query.query({ queries: [{ topic: groupTopic(group) }], limit: 9 })).envelopes.length,
    ),
  );

let deployment;
before(async () => {
  deployment = await start();
  await registerAgent(deployment.url, "alice");
  await connect(deployment.url).publish.publish({ envelopes: [erased, kept].map((id) => groupMessage(id, "text")) });
  await operate(deployment.url, "backup", older);
  await registerAgent(deployment.url, "bob");
  await postCommand(deployment.url, "suspend-name", { name: "alice" });
  // The topic with envelopes comes last, so that it is in the second batch.
  await eraseTopics(linkTo(deployment), [...Array.from({ length: 100 }, groupId), erased].map(hexTopic));
  await operate(deployment.url, "backup", newer);
});
after(async () => {
  await deployment?.stop();
  folder.remove();
});

test("restore keeps an intact Registry, and deletes the topics that were erased after the backup", async () => {
  assert.equal((await operate(deployment.url, "restore", older)).isRegistryKept, true);
  assert.deepEqual(await suspendedNames(deployment), ["alice"]);
  assert.deepEqual(await envelopeCounts(deployment), [0, 1]);
});

test("repeating an interrupted restore replaces the Registry, keeps topics erased and lists what to repeat", async () => {
  Object.assign(process.env, BACKUP_KEY);
  const archive = new BackupArchive(older);
  const manifest = await archive.readManifest();
  const link = linkTo(deployment);
  const { restore } = await link.call("restore-begin", summarizeManifest(manifest));
  const [sha256] = manifest.pages.registry;
  const page = await archive.readPage("registry", 0, sha256);
  await link.callWithData("restore-page", { restore, object: "registry", sha256 }, page);

  const { stdout } = await runOperator(deployment.url, ["restore", older, "--yes"]);
  assert.match(stdout, /Registry was replaced.\n.* since 2\d{3}-[^]*retire-device[^]*suspend-name[^]*erase-user/);
  assert.deepEqual(await suspendedNames(deployment), []);
  assert.deepEqual(await envelopeCounts(deployment), [0, 1]);
});

test("restore changes nothing and names both options if the Registry lacks part of the backup", async () => {
  const { routerInstance } = await postCommand(deployment.url, "status");
  const { code, stderr } = await runOperator(deployment.url, ["restore", newer, "--yes"]);
  assert.equal(code, 1);
  assert.match(stderr, /lacks 1 of the backup's[^]*--replace-registry[^]*--keep-registry/);
  assert.equal((await postCommand(deployment.url, "status")).routerInstance, routerInstance);
  assert.equal((await operate(deployment.url, "restore", newer, "--keep-registry")).isRegistryKept, true);
});

test("restore replaces a Registry with another key only while nobody has registered with it", async (context) => {
  const [empty, used] = await Promise.all([start(), start()]);
  context.after(() => Promise.all([empty.stop(), used.stop()]));
  await registerAgent(used.url, "carol");
  assert.match((await runOperator(used.url, ["restore", newer, "--yes"])).stderr, /different key[^]*--replace-reg/);

  assert.equal((await operate(empty.url, "restore", newer)).isRegistryKept, false);
  assert.deepEqual(await suspendedNames(empty), ["alice"]);
  // The erased topics are part of the Registry's backup.
  await operate(empty.url, "restore", older);
  assert.deepEqual(await envelopeCounts(empty), [0, 1]);
});

test("a user's sealing key survives a rotation, a reshard, a redeploy and a restore, also elsewhere", async (context) => {
  const place = (name) => path.join(folder.path, `sealing-${name}`);
  const variables = { ...OPERATOR, ...WITH_USERS };
  const startSite = (added) =>
    Deployment.start({ shards: 1, state: place("state"), variables: { ...variables, ...added } });
  let [site, fresh] = await Promise.all([startSite(), Deployment.start({ shards: 1, variables })]);
  context.after(() => Promise.all([site.stop(), fresh.stop()]));
  const expected = await sealingKey(site.url, "dana");
  const assertSameKey = async ({ url }) => assert.deepEqual(await sealingKey(url, "dana"), expected);

  await postCommand(site.url, "rotate-key", { now: true });
  await assertSameKey(site);
  await operate(site.url, "reshard", "2");
  await assertSameKey(site);
  await site.stop();
  site = await startSite({ CONCLAVE_AUTH_API_KEY_PROGRAMS: "another-api-key-for-the-programs-of-a-test" });
  await assertSameKey(site);
  await operate(site.url, "backup", place("backup"));
  const restored = await operate(site.url, "restore", place("backup"), "--replace-registry");
  assert.equal(restored.mayDiscardSealingSecret, false);
  await assertSameKey(site);

  const own = await sealingKey(fresh.url, "dana");
  assert.notDeepEqual(own, expected);
  const { stderr } = await runOperator(fresh.url, ["restore", place("backup"), "--replace-registry"]);
  assert.match(stderr, /needs confirmation[^]*DISCARDS the Registry's sealing secret/);
  assert.deepEqual(await sealingKey(fresh.url, "dana"), own);
  assert.equal((await operate(fresh.url, "restore", place("backup"))).mayDiscardSealingSecret, true);
  await assertSameKey(fresh);
});

test("a backup without a sealing secret derives the same one everywhere, or keeps the Registry's", async (context) => {
  const fixture = fs.readFileSync(new URL("../fixtures/releases/0.8.0.tar.br", import.meta.url));
  execFileSync("tar", ["-xf", "-", "starter/backup"], { cwd: folder.path, input: brotliDecompressSync(fixture) });
  const place = path.join(folder.path, "starter/backup");
  const archive = new BackupArchive(place);
  const manifest = await archive.readManifest();
  const variables = { ...OPERATOR, ...WITH_USERS, CONCLAVE_IDENTIFIER: manifest.identifier };
  const state = path.join(folder.path, "upgraded");
  const startSite = () => Deployment.start({ shards: 1, state, variables });
  let [site, other] = await Promise.all([startSite(), Deployment.start({ shards: 1, variables })]);
  context.after(() => Promise.all([site.stop(), other.stop()]));
  await Promise.all([site, other].map(({ url }) => operate(url, "restore", place)));
  const derived = await sealingKey(site.url, "dana");
  assert.deepEqual(await sealingKey(other.url, "dana"), derived);

  // Give the Registry a secret that the backup cannot derive, as a rotation before the upgrade would have.
  await site.stop();
  for (const file of fs.globSync(path.join(state, "objects/*Registry/*.sqlite"))) {
    const database = new DatabaseSync(file);
    if (database.prepare("SELECT 1 FROM sqlite_master WHERE name = 'sealing_secret'").get()) {
      database.exec("UPDATE sealing_secret SET secret = randomblob(32), rotation_count = 1");
    }
    database.close();
  }
  site = await startSite();
  const live = await sealingKey(site.url, "dana");
  assert.notDeepEqual(live, derived);
  assert.equal((await operate(site.url, "restore", place, "--replace-registry")).mayDiscardSealingSecret, false);
  assert.deepEqual(await sealingKey(site.url, "dana"), live);

  // The secret also outlasts a restore that is interrupted after it has dropped the Registry's tables.
  const link = linkTo(site);
  const { restore } = await link.call("restore-begin", summarizeManifest(manifest));
  const [sha256] = manifest.pages.registry;
  const page = await archive.readPage("registry", 0, sha256);
  await link.callWithData("restore-page", { restore, object: "registry", sha256 }, page);
  await operate(site.url, "restore", place);
  assert.deepEqual(await sealingKey(site.url, "dana"), live);
});
