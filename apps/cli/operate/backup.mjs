// Creates and verifies backups of the backend and of the agent's orders. The deployment guarantees that the backend's
// pages form a consistent snapshot (crates/topiclog/src/objects/host).

/** @import { AgentHealth } from "./agent_health.mjs" */
/** @import { Manifest } from "./backup_archive.mjs" */
/** @import { Encryption } from "./backup_keys.mjs" */
/** @import { Context } from "./commands.mjs" */
import { logger } from "../shared/log.mjs";
import { agentWarnings, checkAgent } from "./agent_health.mjs";
import { BackupArchive, sha256 } from "./backup_archive.mjs";
import { KEY_FILE_VARIABLE, PUBLIC_KEY_VARIABLE, SAVED_KEY_FILE, createKey, findEncryption } from "./backup_keys.mjs";
import { ORDERS, backUpOrders, describeOrders } from "./backup_orders.mjs";
import { buildCommandResult } from "./command_result.mjs";
import { forEachInParallel } from "./deployment_client.mjs";
import { Failure, errorMessage } from "../shared/failure.mjs";
import { showProgress, formatSize } from "../shared/terminal.mjs";

export const NOT_IN_BACKUP =
  "Not in the backup: agents' keys and conversations, your app's own rows, your settings and secrets.";

/** Runs the `backup` command, which writes an encrypted backup to a folder or bucket. */
export async function backUp(/** @type {Context} */ context) {
  const { deployment, agent, argument, backendOnly, isInteractive, confirm } = context;
  const archive = new BackupArchive(argument);
  const encryption = (await findEncryption()) ?? (await offerNewKey(isInteractive, confirm));
  const { identifier } = await deployment.call("status");
  // An agent registers on first use, so open it before taking the snapshot. A restored Registry will then list it.
  const health = backendOnly ? undefined : await checkAgent(agent);
  const warnings = health ? agentWarnings(health) : [];
  await archive.requireNoExistingBackup();
  showProgress(`Taking a snapshot of ${identifier}`);
  /** @type {Manifest} */
  const manifest = { ...(await deployment.call("backup-begin")), bytes: 0, pages: {} };
  warnings.push(...(await copyData(context, health, { archive, encryption, manifest })));
  const advice = pinRegistryKeyAdvice(manifest);
  // Make the advice to pin the Registry's key a warning, except for a local deployment, which is usually a trial whose
  // data is deleted on purpose.
  if (!deployment.url.startsWith("http:")) warnings.push(...advice.splice(0));
  const lines = [
    `Wrote ${describeBackup(manifest)} to ${argument}.`,
    `It is encrypted to ${encryption.publicKeys.map(abbreviateKey).join(" and ")}, and cannot be restored without the private key.`,
    describeOrders(manifest),
    NOT_IN_BACKUP,
    ...advice.map((note) => `note: ${note}`),
  ];
  return buildCommandResult({ ...summarizeManifest(manifest), publicKeys: encryption.publicKeys }, lines, warnings);
}

/** Shortens a post-quantum public key, which has about 2,000 characters. An X25519 key has 62. */
const abbreviateKey = (/** @type {string} */ key) => (key.length > 62 ? `${key.slice(0, 61)}…` : key);

/**
 * Creates a key if the operator agrees. Throws in an unattended run, where nobody would copy the key, so that it would
 * be lost together with the machine.
 * @param {boolean} isInteractive @param {Context["confirm"]} confirm
 */
async function offerNewKey(isInteractive, confirm) {
  if (!isInteractive) {
    throw new Failure(
      `there is no key to encrypt the backup with; set the environment variable ${PUBLIC_KEY_VARIABLE} to your public key (age1…).\n` +
        "To create a key, run this command once in a terminal, without --yes, or run `age-keygen`.",
    );
  }
  await confirm(
    `Backups are encrypted, and this folder has no key yet. If you already have one, set ${PUBLIC_KEY_VARIABLE} instead.`,
    "create key",
  );
  const encryption = await createKey();
  // Print this immediately, because the key remains in use even if this backup fails.
  console.error(`
Saved the private key in ${SAVED_KEY_FILE}.
Store a copy elsewhere now, such as in a password manager, and never with the backups. Without it, no backup can be restored.
To restore on another machine, set ${KEY_FILE_VARIABLE} to the path of that copy.
A scheduled job needs only the public key, in this environment variable:
  ${PUBLIC_KEY_VARIABLE}=${encryption.publicKeys[0]}
`);
  return encryption;
}

/**
 * Returns advice to pin the Registry's key if it is not pinned yet. With a pinned key, a deployment that has lost its
 * data waits for a restore instead of restarting with a new key. That matters because a restore would break any devices
 * and exports created since the loss.
 */
function pinRegistryKeyAdvice(/** @type {Manifest} */ { registry }) {
  if (registry?.isPinned !== false) return [];
  return [
    "if this deployment loses its data, it will restart with a new key, and a later restore will break any devices and exports created in the meantime. " +
      `To make it wait for the restore instead, run \`npx conclave deploy\`, which pins the key, or set this secret yourself:\n  CONCLAVE_REGISTRY_KEY=${registry.firstKey}`,
  ];
}

/**
 * Copies the snapshot and then the agent's orders, and returns any warnings. The snapshot is held until the manifest is
 * written, which keeps a second backup from writing to the same place.
 * @param {Context} context @param {AgentHealth | undefined} health
 * @param {{ archive: BackupArchive, encryption: Encryption, manifest: Manifest }} target
 */
async function copyData(context, health, { archive, encryption, manifest }) {
  const { deployment } = context;
  const { backup, objects } = manifest;
  // If this call fails, the deployment eventually discards the snapshot on its own.
  const end = () =>
    deployment
      .call("backup-end", { backup })
      .catch((error) =>
        logger.debug?.(`conclave discarding the snapshot failed reason=${JSON.stringify(errorMessage(error))}`),
      );
  let finished = 0;
  let isInterrupted = false;
  const interrupt = () => (isInterrupted = true);
  /** @param {string} object @param {string} checksum @param {Buffer} page */
  const addPage = async (object, checksum, page) => {
    if (isInterrupted) throw new Failure("the backup was interrupted");
    const checksums = (manifest.pages[object] ??= []);
    await archive.writePage(encryption, object, checksums.length, checksum, page);
    checksums.push(checksum);
    manifest.bytes += page.length;
  };
  process.on("SIGINT", interrupt);
  try {
    await forEachInParallel(objects, async (object, signal) => {
      const request = { backup, object, cursor: /** @type {string | null} */ ("") };
      while (request.cursor !== null && !signal.aborted) {
        const { fields, data } = await deployment.callWithData("backup-page", request);
        await addPage(object, fields.sha256, data);
        request.cursor = fields.cursor;
        showProgress(`Copied ${formatSize(manifest.bytes)}; ${finished} of ${objects.length} objects done`);
      }
      finished += 1;
    });
    const backendBytes = manifest.bytes;
    const addOrders = (/** @type {Buffer} */ page) => addPage(ORDERS, sha256(page), page);
    const { orders, warnings } = await backUpOrders(context, health, manifest.takenMs, addOrders);
    manifest.orders = orders;
    if ("omitted" in orders) {
      // Some of the orders must not pass for all of them.
      delete manifest.pages[ORDERS];
      manifest.bytes = backendBytes;
    }
    await archive.writeManifest(encryption, manifest);
    return warnings;
  } finally {
    process.off("SIGINT", interrupt);
    await end();
  }
}

/** Runs the `abort-backup` command, which ends any backup in progress on the deployment. */
export async function abortBackup(/** @type {Context} */ { deployment }) {
  await deployment.call("backup-end");
  return { json: {}, text: "No backup is running now." };
}

/** Runs the `verify-backup` command, which decrypts a backup and checks all its checksums. */
export async function verifyBackup(/** @type {Context} */ { argument }) {
  const archive = new BackupArchive(argument);
  const manifest = await archive.readManifest();
  await verifyPages(archive, manifest);
  return {
    json: summarizeManifest(manifest),
    text: `All checksums match in ${describeBackup(manifest)}.\n${describeOrders(manifest)}\n${NOT_IN_BACKUP}`,
  };
}

/**
 * Decrypts and verifies all pages of a backup, including the orders. Returns the largest of the backend's pages.
 * @param {BackupArchive} archive @param {Manifest} manifest
 */
export async function verifyPages(archive, manifest) {
  /** @type {Buffer} */
  let largestPage = Buffer.of();
  const objects = manifest.pages[ORDERS] ? [...manifest.objects, ORDERS] : manifest.objects;
  await readPages(archive, { ...manifest, objects }, "Checked", async (object, _checksum, page) => {
    if (object !== ORDERS && page.length > largestPage.length) largestPage = page;
  });
  return largestPage;
}

/**
 * Decrypts and verifies every page of the manifest's `objects` and passes it to `use`, in order within each object.
 * `verb` is the first word of the progress line.
 * @param {BackupArchive} archive
 * @param {Manifest} manifest
 * @param {string} verb
 * @param {(object: string, checksum: string, page: Buffer) => Promise<unknown>} use
 */
export function readPages(archive, manifest, verb, use) {
  let bytes = 0;
  return forEachInParallel(manifest.objects, async (object, signal) => {
    for (const [number, checksum] of manifest.pages[object].entries()) {
      signal.throwIfAborted();
      const page = await archive.readPage(object, number, checksum);
      await use(object, checksum, page);
      bytes += page.length;
      showProgress(`${verb} ${formatSize(bytes)} of ${formatSize(manifest.bytes)}`);
    }
  });
}

/** Returns the snapshot's metadata and size from a manifest, without the lists of objects and pages. */
export function summarizeManifest(/** @type {Manifest} */ { pages, objects, ...rest }) {
  return rest;
}

/**
 * Describes a backup by its deployment, date and size, as a phrase for use in a sentence. It points out an unencrypted
 * backup, which anyone with write access could have put in the place of an encrypted one.
 */
export function describeBackup(/** @type {Manifest} */ { identifier, takenMs, bytes, isEncrypted }) {
  return `the ${isEncrypted === false ? "UNENCRYPTED " : ""}backup of ${identifier} from ${new Date(takenMs).toISOString()} (${formatSize(bytes)})`;
}
