// Replaces the backend's data with a backup, and then checks the agent, whose data is not part of any backup.

/** @import { Manifest } from "./backup_archive.mjs" */
/** @import { Context } from "./commands.mjs" */
/** @import { DeploymentClient, Status } from "./deployment_client.mjs" */
import { Failure, errorMessage } from "../shared/failure.mjs";
import { agentWarnings, checkAgent } from "./agent_health.mjs";
import { BackupArchive } from "./backup_archive.mjs";
import { describeBackup, NOT_IN_BACKUP, readPages, buildCommandResult, summarizeManifest } from "./backup.mjs";
import { CommandRejection } from "./deployment_client.mjs";
import { deleteErasedAgain } from "./erased_data.mjs";
import { RestorePageSender } from "./restore_page_sender.mjs";
import { REGISTRY_KEPT, revocationsToRepeat, shouldKeepRegistry } from "./restore_registry.mjs";

/** Runs the `restore` command. */
export async function restore(/** @type {Context} */ context) {
  const { deployment, agent, argument, confirm } = context;
  const before = await deployment.call("status");
  const archive = new BackupArchive(argument);
  const manifest = await archive.readManifest();
  const sender = await verifyAndProbe(deployment, archive, manifest);
  const keepRegistry =
    context.keepRegistry || (!context.replaceRegistry && (await shouldKeepRegistry(before, archive, manifest, sender)));
  const stored = manifest.hasFiles ? "ALL files and envelopes" : "ALL envelopes";
  const replaced = keepRegistry ? stored : `${stored}, names, retirements and suspensions`;
  const warning = `This replaces ${replaced} at ${deployment.url} with ${describeBackup(manifest)}.`;
  // Say this beforehand too, because a run that repeats an interrupted one may find the Registry intact.
  const registryNotes = keepRegistry ? [] : revocationsToRepeat(manifest);
  await confirm(
    [[warning, ...shardCountWarning(before, manifest)].join(" "), ...registryNotes].join("\n"),
    before.identifier,
  );
  const routerInstance = await replaceData(deployment, { archive, manifest, sender, keepRegistry });
  const lines = [
    `Restored ${describeBackup(manifest)}.`,
    `The Router instance is now ${routerInstance}. Any files uploaded since the backup are gone.`,
    ...shardCountWarning(before, manifest),
    NOT_IN_BACKUP,
    ...(keepRegistry ? [REGISTRY_KEPT] : ["The Registry was replaced.", ...registryNotes]),
  ];
  return buildCommandResult(
    { ...summarizeManifest(manifest), routerInstance, isRegistryKept: keepRegistry },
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
 * Verifies every page of the backup, and returns a sender that can get the largest of them to the deployment.
 * @param {DeploymentClient} deployment @param {BackupArchive} archive @param {Manifest} manifest
 */
async function verifyAndProbe(deployment, archive, manifest) {
  /** @type {Buffer} */
  let largestPage = Buffer.of();
  await readPages(archive, manifest, "Checked", async (_object, _checksum, page) => {
    if (page.length > largestPage.length) largestPage = page;
  });
  return RestorePageSender.createByProbing(deployment, largestPage);
}

/**
 * Stops the deployment, uploads the backup, deletes what has been erased since, and starts the deployment again.
 * Returns the new Router instance.
 * @param {DeploymentClient} deployment
 * @param {{ archive: BackupArchive, manifest: Manifest, sender: RestorePageSender, keepRegistry: boolean }} plan
 */
async function replaceData(deployment, { archive, manifest, sender, keepRegistry }) {
  const { restore } = await deployment
    .call("restore-begin", { ...summarizeManifest(manifest), keepRegistry })
    .catch((error) => {
      // An incompatible backup is rejected before the deployment stops serving, so a refusal needs no recovery advice.
      throw error instanceof CommandRejection ? error : unfinishedRestore(error);
    });
  try {
    const objects = manifest.objects.filter((object) => !keepRegistry || object !== "registry");
    await readPages(archive, { ...manifest, objects }, "Restored", (object, sha256, page) =>
      sender.restorePage({ restore, object, sha256 }, page),
    );
    await deleteErasedAgain(deployment);
    const finish = { restore, keepRegistry, hasFiles: manifest.hasFiles };
    return (await deployment.call("restore-finish", finish)).routerInstance;
  } catch (error) {
    throw unfinishedRestore(error);
  }
}

function unfinishedRestore(/** @type {unknown} */ error) {
  return new Failure(
    `${errorMessage(error)}\nThe deployment may remain unavailable until a restore finishes. Fix the cause and run this command again.`,
  );
}
