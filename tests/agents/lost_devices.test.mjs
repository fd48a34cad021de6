// Tests devices that are missing from the Registry after a restore, and devices whose user has been erased.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { DeploymentClient as Operated } from "../../apps/cli/operate/deployment_client.mjs";
import { addressWith, deviceOf, checkAuthor, listDevices } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { texts } from "../support/machine.mjs";
import { OPERATOR, operate, postCommand } from "../support/operator.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const NOW = { maxAgeMs: 0 };

const folder = temporaryFolder();
let deployment;
before(async () => (deployment = await Deployment.start({ shards: 1, variables: { ...WITH_USERS, ...OPERATOR } })));
after(() => deployment?.stop().finally(folder.remove));

const open = (options) => Endpoint.open({ url: deployment.url, store: ":memory:", ...options });
const device = async (user, browser, options) =>
  open({ credential: await loginToken(user), storageName: `${user} ${browser}`, ...options });
const program = (name, options) => open({ name, credential: PROGRAM_KEY, ...options });
const checkOf = async (reader, { address: author }, options) =>
  (await checkAuthor(reader, author, { author }, options)).device;
const usableDevices = async (reader, user, options) =>
  (await listDevices(reader, user, options))
    .filter(({ state, isAccepted }) => state === "active" && isAccepted)
    .map(({ agent }) => agent)
    .sort();

test("devices registered after a backup receive posts again after a restore, whether open or closed", async () => {
  await using shop = await program("shop");
  await using careful = await program("careful", { newDevices: "ask" });
  await using old = await device("dana", "old");
  await listDevices(careful, old.user, NOW);
  await operate(deployment.url, "backup", `${folder.path}/young`);
  await using stayed = await device("dana", "stayed");
  const closed = await device("dana", "closed");
  await stayed.send(shop.address, "before").finally(closed.close);

  await operate(deployment.url, "restore", `${folder.path}/young`, "--replace-registry");
  const recipients = () => usableDevices(shop, old.user, NOW);
  await until("the open device", async () => (await recipients()).includes(stayed.address), 2 * DEFAULT_DEADLINE_MS);
  assert.deepEqual(await recipients(), [old.address, stayed.address].sort());
  await using reopened = await device("dana", "closed");
  await until("the reopened device", async () => (await recipients()).includes(closed.address));
  await shop.send(reopened.address, "after");
  await until("the post", async () => (await texts(reopened, shop.address)).includes("after"));
  assert.deepEqual(await usableDevices(careful, old.user, NOW), [old.address]);
  assert.equal(await addressWith(careful, [old.user]), `group:careful,${old.name}`);
});

test("a device lost in a restore cannot re-register if its name is suspended, and logs the reason", async () => {
  await operate(deployment.url, "backup", `${folder.path}/suspended`);
  const lost = await device("fay", "lost");
  await lost.close();
  await operate(deployment.url, "restore", `${folder.path}/suspended`, "--replace-registry");
  await postCommand(deployment.url, "suspend-name", { name: lost.name });
  const warnings = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (...line) => warnings.push(JSON.stringify(line)) };
  await using reopened = await device("fay", "lost", { logger });
  await until("the warning", () => warnings.some((line) => /does not list this device.*suspended/.test(line)));
  assert.deepEqual(await listDevices(reopened, undefined, NOW), []);
});

test("an erased user's device stays retired for itself and for its peers, also after a backup and a restore", async () => {
  await using acquainted = await program("acquainted");
  const erased = await device("erin", "old");
  assert.equal(await checkOf(acquainted, erased).finally(erased.close), "ok");
  const operated = new Operated(deployment.url, OPERATOR.CONCLAVE_OPERATOR_TOKEN);
  const user = { user: "erin" };
  await assert.rejects(operated.call("erase-user", { ...user, listed: 1 }), /not retired/);
  assert.deepEqual(await operated.call("retire-user", user), { devices: [erased.address.slice(6)], next: null });
  assert.deepEqual(await operated.call("erase-user", { ...user, listed: 1 }), { devices: 1, wasSuspended: false });
  await operate(deployment.url, "backup", `${folder.path}/erased`);
  await operate(deployment.url, "restore", `${folder.path}/erased`, "--replace-registry");

  await using reopened = await device("erin", "old");
  await until("the device to learn it", () => reopened.state.connection.reason === "retired");
  await using stranger = await program("stranger");
  assert.deepEqual(await listDevices(stranger, erased.user, NOW), []);
  assert.deepEqual([await checkOf(stranger, erased), await checkOf(stranger, erased, NOW)], ["retired", "retired"]);

  // An erased user can sign up again with the same id. The lookup result for the old device must not hide the new one.
  await using returned = await device("erin", "new");
  await listDevices(acquainted, erased.user, NOW);
  assert.equal((await deviceOf(acquainted, erased.address, NOW)).state, "retired");
  assert.deepEqual(await usableDevices(acquainted, erased.user), [returned.address]);
  assert.equal(await addressWith(acquainted, [erased.user]), `group:${acquainted.name},${returned.name}`);
});
