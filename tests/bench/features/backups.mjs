// Measures the commands that write, verify and restore an encrypted backup, against the same jobs without encryption.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { Decrypter } from "age-encryption";
import { connect } from "../../support/clients.mjs";
import { RAISED_LIMITS } from "../../support/counting/budget.mjs";
import { Deployment, temporaryFolder } from "../../support/deployment.mjs";
import { groupId, groupMessage, groupTopic } from "../../support/envelopes.mjs";
import { BACKUP_KEY, OPERATOR } from "../../support/operator.mjs";
import { isQuick } from "../support/figures.mjs";
import { measureOperator, PRINT_USAGE, readUsage } from "./command_usage.mjs";
import { LINEAR, reportPair, TURNS } from "./rows.mjs";

const USUAL_MIB = isQuick ? 2 : 10;
/** About the size of the envelopes that certify a post. */
const ENVELOPE_BYTES = 8_192;
const ENVELOPES_PER_MIB = 2 ** 20 / ENVELOPE_BYTES;

const randomText = () => randomBytes(ENVELOPE_BYTES / 2).toString("hex");

/** Publishes `mebibytes` of envelopes, each MiB to its own topic. Returns a function that reads the last topic. */
async function fill(url, mebibytes) {
  const { publish, query } = connect(url);
  const groups = Array.from({ length: mebibytes }, groupId);
  for (const group of groups) {
    const envelopes = Array.from({ length: ENVELOPES_PER_MIB }, () => groupMessage(group, randomText()));
    await publish.publish({ envelopes });
  }
  return async () => (await query.query({ queries: [{ topic: groupTopic(groups.at(-1)) }], limit: 100 })).envelopes;
}

/** Writes a decrypted copy of a backup, which is what version 0.8.0 wrote. */
async function decryptBackup(from, to) {
  const decrypter = new Decrypter();
  decrypter.addIdentity(/AGE-SECRET-KEY-\w+/.exec(fs.readFileSync(BACKUP_KEY.CONCLAVE_BACKUP_KEY_FILE, "utf8"))[0]);
  for (const name of fs.globSync("**/*.age", { cwd: from })) {
    const file = path.join(to, name.replace(/\.age$/, ""));
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, await decrypter.decrypt(fs.readFileSync(path.join(from, name))));
  }
}

async function measurePlainBackup(url, folder) {
  const script = path.join(import.meta.dirname, "plain_backup.mjs");
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [script, url, folder], { env: PRINT_USAGE });
  return { ...readUsage(stderr), result: { bytes: Number(stdout) } };
}

/** Returns, for each turn and command, the usage without encryption and with it. */
async function measureCommands(mebibytes) {
  const variables = { ...OPERATOR, ...RAISED_LIMITS };
  const deployment = await Deployment.start({ shards: 1, direct: true, variables });
  const { url } = deployment;
  const folder = temporaryFolder();
  const [plain, encrypted, decrypted] = ["plain", "encrypted", "decrypted"].map((name) => path.join(folder.path, name));
  const onBoth = async (command) => [
    await measureOperator(url, command, decrypted),
    await measureOperator(url, command, encrypted),
  ];
  try {
    const readLastTopic = await fill(url, mebibytes);
    const published = await readLastTopic();
    assert.ok(published.length > 0);
    const turns = [];
    while (turns.length < TURNS) {
      for (const place of [plain, encrypted]) fs.rmSync(place, { recursive: true, force: true });
      const backup = [await measurePlainBackup(url, plain), await measureOperator(url, "backup", encrypted)];
      if (turns.length === 0) await decryptBackup(encrypted, decrypted);
      const turn = { backup, "verify-backup": await onBoth("verify-backup"), restore: await onBoth("restore") };
      for (const { result } of Object.values(turn).flat()) assert.ok(result.bytes >= mebibytes * 2 ** 20);
      assert.deepEqual(await readLastTopic(), published);
      turns.push(turn);
    }
    return turns;
  } finally {
    await deployment.stop();
    folder.remove();
  }
}

export async function measureBackups() {
  const usual = await measureCommands(USUAL_MIB);
  const large = await measureCommands(10 * USUAL_MIB);
  for (const command of ["backup", "verify-backup", "restore"]) {
    const what = `\`${command}\` of ${10 * USUAL_MIB} MiB`;
    const cpuMs = (turn) => turn[command].map((usage) => usage.cpuMs);
    reportPair(`\`${command}\` of ${USUAL_MIB} MiB (baseline: unencrypted)`, usual, cpuMs, { goal: 2 });
    reportPair(`${what} (baseline: unencrypted)`, large, cpuMs, { goal: 2 });
    const growth = (field) => (turn, index) => [usual[index][command][1][field], turn[command][1][field]];
    reportPair(`${what} (baseline: ${USUAL_MIB} MiB)`, large, growth("cpuMs"), { goal: LINEAR });
    reportPair(`peak memory in ${what} (baseline: ${USUAL_MIB} MiB)`, large, growth("peakMiB"), {
      unit: "MiB",
      goal: 2,
    });
  }
}
