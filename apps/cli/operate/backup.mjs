// Makes and checks a backup: an agent's receipts, then the backend's pages. The deployment makes those consistent (crates/topiclog/src/host).

/** @import { AgentHealth } from "./agent.mjs" */
/** @import { Manifest } from "./archive.mjs" */
/** @import { Context } from "./commands.mjs" */
/** @import { ReceiptCopy } from "./receipts.mjs" */
import { logger } from "../shared/log.mjs";
import { agentWarnings, checkAgent } from "./agent.mjs";
import { Archive, RECEIPTS } from "./archive.mjs";
import { forEachInParallel } from "./deployment.mjs";
import { checkReceipts, copyReceipts, noReceipts } from "./receipts.mjs";
import { Failure, messageOf } from "../shared/failure.mjs";
import { progress, quoted, shortened, size } from "../shared/terminal.mjs";

/** The command `backup`. */
export async function backUp(/** @type {Context} */ { deployment, agent, argument, backendOnly }) {
  const archive = new Archive(argument);
  await archive.requireUnused();
  const { identifier } = await deployment.call("status");
  const health = backendOnly ? undefined : await checkAgent(agent);
  // The receipts come first, so that the backend's copy has the files of each.
  const receiptStore = health ? withGap(await copyReceipts(agent, archive), health) : noReceipts();
  // Another backup may have finished here meanwhile.
  await archive.requireUnused();
  progress(`Taking a snapshot of ${identifier}`);
  /** @type {Manifest} */
  const manifest = { ...(await deployment.call("backup-begin")), bytes: 0, pages: {}, receiptStore };
  await copyBackend(deployment, archive, manifest);
  const written = report(manifest, `Wrote ${describe(manifest)} to ${argument}.`);
  const warnings = [...written.warnings, ...(health ? agentWarnings(health) : [])];
  const advice = pinAdvice(manifest);
  // A deployment on this machine is usually a trial, whose data is deleted on purpose.
  if (!deployment.url.startsWith("http:")) warnings.push(...advice.splice(0));
  const text = [written.text, ...advice.map((note) => `note: ${note}`)].join("\n");
  return resultOf({ json: written.json, text, warnings });
}

/** The agent's answers can be whole, and still lack receipts. @param {ReceiptCopy} copy @param {AgentHealth} health @returns {ReceiptCopy} */
function withGap(copy, { receipts }) {
  if (receipts === "awaited") return { ...copy, state: "incomplete", reason: "a restore has not added them all yet" };
  if (receipts === undefined || copy.state !== "absent") return copy;
  const reason = "your agent keeps some, and your Worker calls `routeOperator`: call `routeApprovals` in its place";
  return { ...copy, state: "incomplete", reason };
}

/** A restore is safe only if the deployment has served nobody since its loss. */
function pinAdvice(/** @type {Manifest} */ { registry }) {
  if (registry?.isPinned !== false) return [];
  return [
    "if this deployment loses its data, it starts again with a new key, and a restore breaks the devices and receipts made since. " +
      `Set this variable now, so that it waits for the restore:\n  CONCLAVE_REGISTRY_KEY=${registry.firstKey}`,
  ];
}

/**
 * A command's result, whose text, JSON and exit code agree on the warnings. `problems` are warnings too, and the text shortens their list.
 * @param {{ json: object, text: string, warnings: string[], problems?: string[] }} outcome
 */
export function resultOf({ json, text, warnings, problems = [] }) {
  const all = [...problems, ...warnings];
  return {
    json: { ...json, warnings: all },
    text: [text, ...[...shortened(problems), ...warnings].map((warning) => `warning: ${warning}`)].join("\n"),
    hasWarnings: all.length > 0,
  };
}

/** @param {Context["deployment"]} deployment @param {Archive} archive @param {Manifest} manifest */
async function copyBackend(deployment, archive, manifest) {
  const { backup, objects } = manifest;
  // If this fails, the deployment discards the snapshot by itself later.
  const end = () =>
    deployment
      .call("backup-end", { backup })
      .catch((error) =>
        logger.debug?.(`conclave discarding the snapshot failed reason=${JSON.stringify(messageOf(error))}`),
      );
  let finished = 0;
  let isInterrupted = false;
  const interrupt = () => (isInterrupted = true);
  process.on("SIGINT", interrupt);
  try {
    await forEachInParallel(objects, async (object, signal) => {
      manifest.pages[object] = [];
      const request = { backup, object, cursor: /** @type {string | null} */ ("") };
      while (request.cursor !== null && !signal.aborted) {
        if (isInterrupted) throw new Failure("the backup was interrupted");
        const { fields, data } = await deployment.transfer("backup-page", request);
        await archive.writePage(object, manifest.pages[object].length, fields.sha256, data);
        manifest.pages[object].push(fields.sha256);
        manifest.bytes += data.length;
        request.cursor = fields.cursor;
        progress(`Copied ${size(manifest.bytes)}; ${finished} of ${objects.length} objects are done`);
      }
      finished += 1;
    });
    await archive.writeManifest(manifest);
  } finally {
    process.off("SIGINT", interrupt);
    await end();
  }
}

/** The command `abort-backup`. */
export async function abortBackup(/** @type {Context} */ { deployment }) {
  await deployment.call("backup-end");
  return { json: {}, text: "No backup is running now." };
}

/** The command `verify`. */
export async function verify(/** @type {Context} */ { argument }) {
  const archive = new Archive(argument);
  const manifest = await archive.readManifest();
  await readPages(archive, manifest, "Checked", async () => {});
  await checkReceipts(archive, manifest.receiptStore ?? noReceipts());
  return resultOf(report(manifest, `All checksums match in ${describe(manifest)}.`));
}

/**
 * Passes every page to `use`, in order for each object. `verb` begins the progress line.
 * @param {Archive} archive @param {Manifest} manifest @param {string} verb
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
      progress(`${verb} ${size(bytes)} of ${size(manifest.bytes)}`);
    }
  });
}

const NO_ENTRIES =
  "The agent has no approvals. If it should have some, check that `authenticateOperator` names its object.";

/** Follows `headline` with what the backup has of the receipt store, and with all that it leaves out. */
export function report(/** @type {Manifest} */ manifest, /** @type {string} */ headline) {
  const { pages, ...receiptStore } = manifest.receiptStore ?? noReceipts();
  const { state, reason, entries, receipts, askers } = receiptStore;
  const whose = askers.length > 0 ? ` of ${askers.map(quoted).join(", ")}` : "";
  const lines = [
    headline,
    state === "absent"
      ? "The backup has no receipts. If your app asks for approvals, call `routeApprovals` with an `authenticateOperator`."
      : `Receipts${whose} in its folder ${RECEIPTS}/: ${receipts.toLocaleString("en")}`,
    ...(state === "whole" && entries === 0 ? [NO_ENTRIES] : []),
    "Not in the backup: agents' keys and conversations, other agents' receipts, your app's own rows, your settings and secrets.",
  ];
  const warnings = state === "incomplete" ? [`the backup lacks receipts, because ${reason}`] : [];
  return { json: { ...summary(manifest), receiptStore }, text: lines.join("\n"), warnings };
}

/** What the deployment said of its snapshot, with the size. */
export function summary(/** @type {Manifest} */ { pages, objects, receiptStore, ...rest }) {
  return rest;
}

/** Names a backup in a sentence. */
export function describe(/** @type {Manifest} */ { identifier, takenMs, bytes }) {
  return `the backup of ${identifier} from ${new Date(takenMs).toISOString()} (${size(bytes)})`;
}
