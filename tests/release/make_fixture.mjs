// Records a deployment, three agents' stores, a transfer file and the starter app, as written by this checkout's build,
// for the upgrade tests of later releases. Run it on a release commit, after `cargo xtask release --for-tests`. See
// docs/releases.md. An optional argument overrides the output path.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { brotliCompressSync, constants } from "node:zlib";
import { connect } from "../support/clients.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { Machine, send, takeMessage } from "../support/machine.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { UserMachine } from "../support/release.mjs";
import { until } from "../support/until.mjs";
import { FIXTURES, NAMES, TRANSFER, exported, hashes, observe, writeDraft } from "./fixture.mjs";
import { recordStarter } from "./starter_fixture.mjs";

/**
 * The retention period of the fixture's data. An envelope's expiry is fixed when it is stored, so with the default the
 * fixture would be empty after 90 days.
 */
const CENTURY_SECONDS = 100 * 365 * 24 * 3600;
const RETENTION = {
  CONCLAVE_RETENTION_GROUP_MESSAGE_SECONDS: CENTURY_SECONDS,
  CONCLAVE_RETENTION_WELCOME_SECONDS: CENTURY_SECONDS,
  CONCLAVE_FILES_RETENTION_SECONDS: CENTURY_SECONDS,
};

/**
 * The number of shards after the reshard. The upgrade test does not configure it, so the deployment must have persisted
 * it.
 */
const SHARDS = 2;
/** The number of groups, chosen so that every shard is likely to store at least one. */
const GROUPS = 8;

/**
 * Brotli options with a reduced quality, because the default takes seconds and the upgrade test also runs this script.
 */
const COMPRESSION = { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } };

const folder = temporaryFolder();
const machine = new Machine();
const user = new UserMachine();
try {
  await machine.start({ ...OPERATOR, ...RETENTION }, { shards: 1, state: path.join(folder.path, "state") });
  const topics = await publish();
  await operate(machine.url, "reshard", String(SHARDS));
  const conversations = await talk();
  const { version, shards, routerInstance } = await operate(machine.url, "status");
  const expected = { shards, routerInstance, topics, observed: await observe(machine.url, topics), ...conversations };
  await machine.deployment.stop();

  fs.writeFileSync(path.join(folder.path, "expected.json"), JSON.stringify(expected));
  const files = ["expected.json", "state/objects", TRANSFER.file, ...NAMES.map((name) => `${name}.sqlite`)];
  const starterFiles = ["-C", user.folder, ...(await recordStarter(user, RETENTION))];
  for (const top of [folder.path, user.folder]) checkpoint(top);
  const archive = execFileSync("tar", ["-cf", "-", "--exclude=*-shm", ...files, ...starterFiles], {
    cwd: folder.path,
    maxBuffer: Infinity,
  });
  const file = process.argv[2] ?? path.join(FIXTURES, `${version}.tar.br`);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, brotliCompressSync(archive, COMPRESSION), { flag: "wx" });
  console.log(`wrote ${file}`);
} finally {
  await machine.stop();
  await user.stop();
  folder.remove();
}

/** Checkpoints and truncates the Durable Objects' write-ahead logs, which would otherwise retain every old page. */
function checkpoint(top) {
  for (const log of fs.globSync("state/**/*.sqlite-wal", { cwd: top })) {
    using database = new DatabaseSync(path.join(top, log.replace(/-wal$/, "")));
    database.exec("PRAGMA wal_checkpoint(TRUNCATE)");
  }
}

/** Publishes several kinds of envelope across the shards, and returns their topics. */
async function publish() {
  const groups = Array.from({ length: GROUPS }, envelopes.groupId);
  const key = envelopes.installationKey();
  const batch = groups.flatMap((group) => [
    envelopes.groupMessage(group, "message"),
    envelopes.commit(group, "commit"),
  ]);
  await connect(machine.url).publish.publish({
    envelopes: [...batch, envelopes.welcome(key, "welcome"), envelopes.commitLogEntry(groups[0], 1n)],
  });
  const topics = [
    ...groups.map(envelopes.groupTopic),
    envelopes.welcomeTopic(key),
    envelopes.commitLogTopic(groups[0]),
  ];
  return topics.map(({ topic }) => Buffer.from(topic).toString("hex"));
}

/**
 * Creates two conversations, leaving a message that Bob has not acknowledged and a post that still needs his signature.
 */
async function talk() {
  const [alice, bob, carol] = await Promise.all(
    NAMES.map((name) => machine.member(name, { store: path.join(folder.path, `${name}.sqlite`) })),
  );
  await alice.run(send, ["group:bob,carol", "to all"]);
  for (const member of [bob, carol]) await member.run(takeMessage);
  const transferred = await blockAndTransfer(carol);
  await alice.run(send, ["agent:bob", "unread"]);
  await until("Bob to certify the post", async () => (await bob.run(hashes, "agent:alice")).length === 1);
  await alice.run(writeDraft);
  const kept = {
    transferred,
    hashes: await alice.run(hashes, "agent:bob"),
    exported: await alice.run(exported, "agent:bob"),
    bare: await alice.run(async (endpoint) => (await endpoint.export("agent:bob", { ending: false })).text()),
    excerpt: await alice.run(async (endpoint) => (await endpoint.excerpt("agent:bob", { from: 0, to: 0 })).file.text()),
    registryKey: await alice.run((endpoint) => endpoint.registryKey()),
  };
  for (const member of [bob, carol]) await member.close();
  const lastId = async () => (await operate(machine.url, "status")).lastSequenceId;
  const before = await lastId();
  void alice.run(send, ["agent:bob", "on its way"]);
  await until("the proposal to be published", async () => (await lastId()) > before);
  await alice.close();
  return kept;
}

/**
 * Has Carol and Dave block Mallory, and writes Dave's transfer file. Returns the hashes of his conversation with Carol.
 */
async function blockAndTransfer(carol) {
  const [dave, mallory] = await Promise.all(["dave", "mallory"].map((name) => machine.member(name)));
  await mallory.close();
  for (const member of [carol, dave]) await member.run((endpoint) => endpoint.block("agent:mallory"));
  await dave.run(send, ["agent:carol", "before the move"]);
  await carol.run(takeMessage);
  const history = await dave.run(hashes, "agent:carol");
  const transferOut = async (endpoint, passphrase) =>
    Buffer.from(await (await endpoint.transferOut(passphrase)).arrayBuffer()).toString("base64");
  fs.writeFileSync(path.join(folder.path, TRANSFER.file), await dave.run(transferOut, TRANSFER.passphrase), "base64");
  await dave.close();
  return history;
}
