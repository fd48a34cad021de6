// Replaces the backend's data with a backup, gives the agent the orders that it lacks, and then checks the agent.

/** @import { Manifest } from "./backup_archive.mjs" */
/** @import { Context } from "./commands.mjs" */
/** @import { DeploymentClient, Status } from "./deployment_client.mjs" */
import { Failure, errorMessage } from "../shared/failure.mjs";
import { agentWarnings, checkAgent } from "./agent_health.mjs";
import { BackupArchive } from "./backup_archive.mjs";
import { describeBackup, NOT_IN_BACKUP, readPages, summarizeManifest, verifyPages } from "./backup.mjs";
import { ORDERS, describeOrders, restoreOrders } from "./backup_orders.mjs";
import { buildCommandResult } from "./command_result.mjs";
import { CommandRejection } from "./deployment_client.mjs";
import { deleteErasedAgain } from "./erased_data.mjs";
import { RestorePageSender } from "./restore_page_sender.mjs";
import { REGISTRY_KEPT, compareRegistry, planRegistry, revocationsToRepeat } from "./restore_registry.mjs";

/** Runs the `restore` command. */
export async function restore(/** @type {Context} */ context) {
  const { deployment, agent, argument, confirm } = context;
  const before = await deployment.call("status");
  const archive = new BackupArchive(argument);
  const manifest = await archive.readManifest();
  const sender = await RestorePageSender.createByProbing(deployment, await verifyPages(archive, manifest));
  const { keepRegistry, secretWarning } = context.keepRegistry
    ? { keepRegistry: true }
    : planRegistry(await compareRegistry(before, archive, manifest, sender), context);
  const stored = manifest.hasFiles ? "ALL files and envelopes" : "ALL envelopes";
  const replaced = keepRegistry ? stored : `${stored}, names, retirements and suspensions`;
  const warning = `This replaces ${replaced} at ${deployment.url} with ${describeBackup(manifest)}.`;
  // Say this beforehand too, because a run that repeats an interrupted one may find the Registry intact.
  const registryNotes = keepRegistry ? [] : revocationsToRepeat(manifest);
  if (secretWarning) registryNotes.push(secretWarning);
  await confirm(
    [[warning, ...shardCountWarning(before, manifest)].join(" "), ...registryNotes].join("\n"),
    before.identifier,
  );
  const routerInstance = await replaceData(deployment, { archive, manifest, sender, keepRegistry });
  // A failure here is only a warning, because running the whole command again would discard newer envelopes.
  const orders = await restoreOrders(context, archive, manifest);
  const lines = [
    `Restored ${describeBackup(manifest)}.`,
    `The Router instance is now ${routerInstance}. Any files uploaded since the backup are gone.`,
    ...shardCountWarning(before, manifest),
    orders.text,
    NOT_IN_BACKUP,
    ...(keepRegistry ? [REGISTRY_KEPT] : ["The Registry was replaced.", ...registryNotes]),
  ];
  return buildCommandResult(
    {
      ...summarizeManifest(manifest),
      routerInstance,
      isRegistryKept: keepRegistry,
      mayDiscardSealingSecret: secretWarning !== undefined,
      restoredOrders: orders.counts,
    },
    lines,
    [...orders.warnings, ...agentWarnings(await checkAgent(agent))],
  );
}

/** Runs the `restore-orders` command, which leaves the backend as it is. */
export async function restoreOrdersOnly(/** @type {Context} */ context) {
  const { deployment, argument } = context;
  const { identifier, registry } = await deployment.call("status");
  const archive = new BackupArchive(argument);
  const manifest = await archive.readManifest();
  if (manifest.pages[ORDERS] === undefined) throw new Failure(describeOrders(manifest));
  // Only the backup's own Registry knows which of its users have been erased.
  if (identifier !== manifest.identifier || registry?.firstKey !== manifest.registry?.firstKey) {
    throw new Failure(
      `${deployment.url} does not have the identifier and Registry of ${describeBackup(manifest)}. ` +
        "Check the address, or use `restore` if the backend has lost its data too.",
    );
  }
  const { counts, text, warnings } = await restoreOrders(context, archive, manifest);
  if (warnings.length > 0) throw new Failure(warnings.join("\n"));
  return { json: { restoredOrders: counts }, text };
}

/**
 * Returns a one-line warning if the backup's shard count differs from the deployment's, and an empty list otherwise.
 */
function shardCountWarning(/** @type {Status} */ before, /** @type {Manifest} */ { shards }) {
  return shards === before.shards ? [] : [`This changes the number of shards from ${before.shards} to ${shards}.`];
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
