// Restores a backup: first the backend, then the agent's receipts.
//
// The order matters. An agent verifies receipts under the Registry's key, and a successor must register in the restored Registry.
// So after a loss the second half runs later, by itself. Users keep coming meanwhile, so the agent takes no new request between the halves.

/** @import { AgentHealth } from "./agent.mjs" */
/** @import { Manifest } from "./archive.mjs" */
/** @import { Context } from "./commands.mjs" */
/** @import { Additions, Entry } from "./receipts.mjs" */
import { Failure, messageOf, UsageFailure } from "../shared/failure.mjs";
import { endProgress } from "../shared/terminal.mjs";
import { agentWarnings, checkAgent, successorSteps } from "./agent.mjs";
import { Archive } from "./archive.mjs";
import { describe, readPages, report, resultOf, summary } from "./backup.mjs";
import { Refusal } from "./deployment.mjs";
import { PageSender } from "./page_sender.mjs";
import { addReceipts, noReceipts, setRestoring } from "./receipts.mjs";

/** The command `restore`. */
export async function restore(/** @type {Context} */ context) {
  const { deployment, agent, argument, keepRegistry, receiptsOnly } = context;
  if (receiptsOnly && keepRegistry) throw new UsageFailure("--receipts-only keeps the Registry anyway");
  const { identifier, serving } = await deployment.call("status");
  const archive = new Archive(argument);
  const manifest = await archive.readManifest();
  const copy = manifest.receiptStore ?? noReceipts();
  // An erased key has no signature, so the agent could not tell a foreign one.
  if (receiptsOnly && manifest.identifier !== identifier)
    throw new Failure(`this is a backup of ${manifest.identifier}, and the deployment is ${identifier}`);
  if (receiptsOnly && copy.state === "absent") throw new Failure(`${describe(manifest)} has no receipts`);

  /** @type {string[]} */
  const warnings = [];
  // A successor that is deployed already opens as soon as the backend serves.
  const onStopped = async () => {
    if (!serving && copy.entries > 0) warnings.push(...(await setRestoring(agent, true)));
  };
  const routerInstance = receiptsOnly
    ? undefined
    : await restoreBackend(context, archive, manifest, identifier, onStopped);
  if (!receiptsOnly && copy.entries > 0) {
    endProgress();
    console.error("The backend serves again. If this command stops now, continue with --receipts-only.");
  }
  // The backend's copy has brought back the files of an erased approval, and no later erasure could find them.
  const deleteFiles = (/** @type {Entry} */ { files = [] }) =>
    Promise.all(files.map(({ digest }) => deployment.call("delete-file", { digest })));
  const additions = await addReceipts(agent, archive, copy, deleteFiles);
  if (additions.isRefused) warnings.push(...(await setRestoring(agent, true)));
  else if (copy.state !== "absent" && isTaken(additions)) warnings.push(...(await setRestoring(agent, false)));
  const health = await checkAgent(agent);
  warnings.push(...(isTaken(additions) ? agentWarnings(health) : [notTakenWarning(additions, copy.askers, health)]));

  const read = report(
    manifest,
    receiptsOnly
      ? `Read the receipts of ${describe(manifest)}.`
      : `Restored ${describe(manifest)}.\nThe Router instance is now ${routerInstance}. Files that were uploaded since the backup are gone.`,
  );
  return resultOf({
    json: { ...read.json, routerInstance, entries: additions },
    text: [read.text, AFTERWARDS, ...(copy.entries > 0 ? [countsOf(additions)] : [])].join("\n"),
    problems: additions.problems.toSorted(),
    warnings: [...read.warnings, ...warnings],
  });
}

/** Whether the agent has judged every entry, and taken most. One that trusts another Registry refuses every receipt. */
const isTaken = (/** @type {Additions} */ { added, known, erased, problems, stopped }) =>
  stopped === undefined && added + known + erased >= problems.length;

const AFTERWARDS = "If you have suspended a name or erased a user since the backup, do that again.";

const countsOf = (/** @type {Additions} */ { added, known, erased, problems }) =>
  `Entries of the receipt store: ${added} added, ${known} already there, ${erased} erased, ${problems.length} with a problem.`;

/** Says why the agent lacks its receipts, and what to do. @param {Additions} additions @param {string[]} askers @param {AgentHealth} health */
function notTakenWarning({ stopped }, askers, { receipts }) {
  return [
    `the agent has not got all receipts, because ${stopped ?? "most entries have a problem"}`,
    ...(receipts === "awaited" ? ["It takes no new request until a restore has added them."] : []),
    "If a restore of the backend was interrupted, run this command without --receipts-only. If `formerly` lacks an asker, add it and deploy.",
    "If the agent has lost its store, has gone back in time, or has opened before the backend was restored, it needs a successor:",
    ...successorSteps(askers.map((asker) => asker.replace(/^agent:/, ""))),
    "Once the agent opens, run this command with --receipts-only. Without that option it would replace the backend again.",
  ].join("\n");
}

/**
 * Returns the new Router instance.
 * @param {Context} context @param {Archive} archive @param {Manifest} manifest @param {string} identifier
 * @param {() => Promise<void>} onStopped Called when the backend has stopped.
 */
async function restoreBackend({ deployment, keepRegistry, confirm }, archive, manifest, identifier, onStopped) {
  /** @type {Buffer} */
  let largestPage = Buffer.of();
  await readPages(archive, manifest, "Checked", async (_object, _checksum, page) => {
    if (page.length > largestPage.length) largestPage = page;
  });
  const sender = await PageSender.probe(deployment, largestPage);
  if (keepRegistry) manifest.objects = manifest.objects.filter((object) => object !== "registry");
  const stored = manifest.hasFiles ? "ALL files and envelopes" : "ALL envelopes";
  const replaced = keepRegistry ? stored : `${stored}, names and suspensions`;
  const hint = manifest.receiptStore?.entries ? "\nIf the backend is restored already, use --receipts-only." : "";
  await confirm(`This replaces ${replaced} at ${deployment.url} with ${describe(manifest)}.${hint}`, identifier);
  /** @type {(error: unknown) => never} */
  const unfinished = (error) => {
    throw new Failure(
      `${messageOf(error)}\nThe deployment may stay stopped until a restore finishes. Fix the cause and run this command again.`,
    );
  };
  const { restore } = await deployment.call("restore-begin", { ...summary(manifest), keepRegistry }).catch((error) => {
    // A backup that does not fit is rejected before anything stops.
    return error instanceof Refusal ? Promise.reject(error) : unfinished(error);
  });
  await onStopped();
  await readPages(archive, manifest, "Restored", (object, sha256, page) =>
    sender.send({ restore, object, sha256 }, page),
  ).catch(unfinished);
  const finish = { restore, keepRegistry, hasFiles: manifest.hasFiles };
  const { routerInstance } = await deployment.call("restore-finish", finish).catch(unfinished);
  return routerInstance;
}
