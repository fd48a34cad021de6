// Replaces the backend's data with a backup, and then checks the agent, whose data is not part of any backup.

/** @import { Manifest } from "./backup_archive.mjs" */
/** @import { Context } from "./commands.mjs" */
/** @import { Status } from "./deployment_client.mjs" */
import { Failure, errorMessage } from "../shared/failure.mjs";
import { agentWarnings, checkAgent } from "./agent_health.mjs";
import { BackupArchive } from "./backup_archive.mjs";
import { describeBackup, NOT_IN_BACKUP, readPages, buildCommandResult, summarizeManifest } from "./backup.mjs";
import { CommandRejection } from "./deployment_client.mjs";
import { RestorePageSender } from "./restore_page_sender.mjs";

/** Runs the `restore` command. */
export async function restore(/** @type {Context} */ context) {
  const { deployment, agent, argument } = context;
  const before = await deployment.call("status");
  const archive = new BackupArchive(argument);
  const manifest = await archive.readManifest();
  const routerInstance = await restoreBackend(context, archive, manifest, before);
  const lines = [
    `Restored ${describeBackup(manifest)}.`,
    `The Router instance is now ${routerInstance}. Any files uploaded since the backup are gone.`,
    ...shardCountWarning(before, manifest),
    NOT_IN_BACKUP,
    "If you suspended any names or erased any users after the backup was taken, do so again.",
  ];
  return buildCommandResult(
    { ...summarizeManifest(manifest), routerInstance },
    lines,
    agentWarnings(await checkAgent(agent)),
  );
}

/**
 * Returns a one-line warning if the backup's shard count differs from the deployment's, and an empty list otherwise.
 */
function shardCountWarning(/** @type {Status} */ before, /** @type {Manifest} */ { shards }) {
  return shards === before.shards ? [] : [`This changes the number of shards from ${before.shards} to ${shards}.`];
}

/**
 * Verifies the backup, asks for confirmation and uploads it. Returns the new Router instance.
 * @param {Context} context @param {BackupArchive} archive @param {Manifest} manifest @param {Status} before
 */
async function restoreBackend({ deployment, keepRegistry, confirm }, archive, manifest, before) {
  /** @type {Buffer} */
  let largestPage = Buffer.of();
  await readPages(archive, manifest, "Checked", async (_object, _checksum, page) => {
    if (page.length > largestPage.length) largestPage = page;
  });
  const sender = await RestorePageSender.createByProbing(deployment, largestPage);
  if (keepRegistry) manifest.objects = manifest.objects.filter((object) => object !== "registry");
  const stored = manifest.hasFiles ? "ALL files and envelopes" : "ALL envelopes";
  const replaced = keepRegistry ? stored : `${stored}, names and suspensions`;
  const warning = `This replaces ${replaced} at ${deployment.url} with ${describeBackup(manifest)}.`;
  await confirm([warning, ...shardCountWarning(before, manifest)].join(" "), before.identifier);
  /** @type {(error: unknown) => never} */
  const throwUnfinishedRestore = (error) => {
    throw new Failure(
      `${errorMessage(error)}\nThe deployment may remain unavailable until a restore finishes. Fix the cause and run this command again.`,
    );
  };
  const { restore } = await deployment
    .call("restore-begin", { ...summarizeManifest(manifest), keepRegistry })
    .catch((error) => {
      // An incompatible backup is rejected before the deployment stops serving, so a refusal needs no recovery advice.
      return error instanceof CommandRejection ? Promise.reject(error) : throwUnfinishedRestore(error);
    });
  await readPages(archive, manifest, "Restored", (object, sha256, page) =>
    sender.send({ restore, object, sha256 }, page),
  ).catch(throwUnfinishedRestore);
  const finish = { restore, keepRegistry, hasFiles: manifest.hasFiles };
  const { routerInstance } = await deployment.call("restore-finish", finish).catch(throwUnfinishedRestore);
  return routerInstance;
}
