// Tests when `restore` keeps the Registry, and that it never brings back erased topics.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { summarizeManifest } from "../../apps/cli/operate/backup.mjs";
import { BackupArchive } from "../../apps/cli/operate/backup_archive.mjs";
import { DeploymentClient } from "../../apps/cli/operate/deployment_client.mjs";
import { eraseTopics } from "../../apps/cli/operate/erased_data.mjs";
import { registerAgent } from "../support/agents.mjs";
import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { groupId, groupMessage, groupTopic } from "../support/envelopes.mjs";
import { BACKUP_KEY, OPERATOR, operate, postCommand, runOperator } from "../support/operator.mjs";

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
