// Takes a deployment to more shards. The deployment knows what is left to do (crates/topiclog/src/reshard/driver.rs), so this file
// only repeats one command, and tells the operator how far it is.

/** @import { Context } from "./commands.mjs" */
/** @import { Status } from "./deployment.mjs" */
import { wholeNumber } from "../shared/command_line.mjs";
import { Failure, messageOf } from "../shared/failure.mjs";
import { duration, endProgress, progress, STOP_SIGNALS, size } from "../shared/terminal.mjs";
import { Refusal } from "./deployment.mjs";

export const SHARDS_MAX = 64;

/** The bytes of a shard that are copied in a second, if its envelopes are small or archived (docs/decisions/0083-reshard.md). */
const SLOW_RATE = 1.5e6;
/** The same for large envelopes. */
const FAST_RATE = 15e6;

/** The command `reshard`. */
export async function reshard(/** @type {Context} */ { deployment, argument, confirm }) {
  const shards = wholeNumber("N", argument, SHARDS_MAX);
  const before = await deployment.call("status");
  const sizes = before.objects.filter(({ name }) => name.startsWith("shard-")).map(({ bytes }) => bytes ?? 0);
  const bytes = sizes.reduce((sum, one) => sum + one, 0);
  const unfinished = unfinishedReshard(before);
  if (unfinished !== undefined && unfinished !== shards)
    throw new Failure(`a reshard to ${unfinished} shards has not finished; run \`reshard ${unfinished}\` first`);
  if (unfinished === undefined) {
    if (shards === before.shards)
      return { json: { shards, pausedMs: 0 }, text: `The deployment has ${shards} shard(s) already.` };
    if (shards % before.shards !== 0)
      throw new Failure(`the deployment has ${before.shards} shards, and can only go to a multiple of that`);
    // On Cloudflare the shards send side by side. A self-hosted runtime has one thread for all of them.
    const shortest = duration((1_000 * Math.max(...sizes)) / FAST_RATE);
    const longest = duration((1_000 * bytes) / SLOW_RATE);
    const estimate = shortest === longest ? shortest : `${shortest} to ${longest}`;
    console.error(`Publishes will pause for about ${estimate}, while ${size(bytes)} are split. Reads go on.`);
    console.error(
      "On Cloudflare, the new shards will stay near you, unless the deployment has CONCLAVE_LOCATION_HINT.",
    );
    await confirm(
      `This takes ${deployment.url} from ${before.shards} to ${shards} shards, for ever.`,
      before.identifier,
    );
  }
  const measuredMs = await runToEnd(deployment, shards, bytes);
  // With the new count already in force, an earlier run has ended the pause.
  const pausedMs = before.shards === shards ? 0 : measuredMs;
  const pause = pausedMs === 0 ? "" : ` This command paused publishes for ${duration(pausedMs)}.`;
  const text = [
    `The deployment has ${shards} shards now.${pause}`,
    "Take a new backup once `status` has no warning. An older one can only be restored into a new deployment.",
    `Set CONCLAVE_SHARDS to ${shards} when you next deploy. That saves each new Worker one call.`,
  ];
  return { json: { shards, pausedMs }, text: text.join("\n") };
}

/**
 * Returns how long publishes were paused, in milliseconds.
 * @param {Context["deployment"]} deployment @param {number} shards @param {number} totalBytes
 */
async function runToEnd(deployment, shards, totalBytes) {
  const startedMs = Date.now();
  /** @type {{ pausedMs?: number, first?: { bytes: number, ms: number }, id?: string }} */
  let { pausedMs, first, id } = {};
  let isInterrupted = false;
  const interrupt = () => (isInterrupted = true);
  // One Ctrl-C can arrive twice: from the terminal, and from npx.
  for (const signal of STOP_SIGNALS) process.on(signal, interrupt);
  // A write to a closed terminal would otherwise end the process before it has given up.
  process.stderr.on("error", interrupt);
  try {
    while (!isInterrupted) {
      const step = await deployment.call("reshard", { shards, id });
      id = step.id;
      if (step.stage === "copying") {
        // An earlier run may have copied a part, so the speed counts from the first report.
        first ??= { bytes: step.bytes, ms: Date.now() };
        const leftMs = ((totalBytes - step.bytes) * (Date.now() - first.ms)) / (step.bytes - first.bytes);
        const left = leftMs > 0 && Number.isFinite(leftMs) ? `; about ${duration(leftMs)} left` : "";
        progress(`Publishes are paused. Copied ${Math.min(Math.floor((100 * step.bytes) / totalBytes), 99)} %${left}`);
        continue;
      }
      if (pausedMs === undefined) {
        pausedMs = Date.now() - startedMs;
        endProgress();
        console.error("Publishes are served again. The old shards now delete what they have given away.");
      }
      if (step.stage === "done") return pausedMs;
      progress(`Deleted ${step.deleted.toLocaleString("en")} copied envelopes`);
    }
    // An interruption must not leave the deployment paused.
    if (pausedMs === undefined) await deployment.call("abort-reshard");
  } catch (error) {
    if (isInterrupted && pausedMs === undefined) throw new Failure(`${messageOf(error)}\n${WHILE_GIVING_UP}`);
    // Even the first call can be refused after it has paused shard 0.
    if (error instanceof Refusal && !(await mayBeUnfinished(deployment))) throw error;
    throw new Failure(`${messageOf(error)}\n${pausedMs === undefined ? WHILE_PAUSED : AFTER_PAUSE}`);
  } finally {
    for (const signal of STOP_SIGNALS) process.off(signal, interrupt);
    process.stderr.off("error", interrupt);
  }
  throw new Failure(
    `the reshard was interrupted. ${pausedMs === undefined ? "Nothing was changed, and publishes are served." : AFTER_PAUSE}`,
  );
}

const mayBeUnfinished = (/** @type {Context["deployment"]} */ deployment) =>
  deployment.call("status").then(
    (status) => unfinishedReshard(status) !== undefined || isAborting(status),
    // Expected: the deployment does not answer. The caller reports the first failure.
    () => true,
  );

const WHILE_PAUSED =
  "Publishes may still be paused. Run this command again to continue, or `abort-reshard` to give up. Otherwise the deployment ends the pause by itself, after three minutes.";
const WHILE_GIVING_UP = "Publishes may still be paused. Run `abort-reshard` to give up.";
const AFTER_PAUSE =
  "It is too late to give up: the new shards serve already. The deployment finishes by itself, and no backup can begin before that.";

/** The command `abort-reshard`. */
export async function abortReshard(/** @type {Context} */ { deployment }) {
  const { aborted } = await deployment.call("abort-reshard");
  return {
    json: { aborted },
    text: aborted ? "Gave up the reshard. Publishes are served again." : "No reshard is running.",
  };
}

/** The warnings of `status` about the number of shards. */
export function growthWarnings(/** @type {Status} */ found) {
  if (isAborting(found))
    return ["giving up a reshard has not finished, so publishes may still be paused; the deployment keeps trying"];
  const target = unfinishedReshard(found);
  if (target === found.shards) return ["a reshard has not finished; the deployment finishes it by itself"];
  if (target !== undefined) {
    const remedy = `run \`reshard ${target}\` again, or the deployment gives it up after three minutes`;
    return [`a reshard has paused publishes; if it was interrupted, ${remedy}`];
  }
  const full = found.objects.filter(({ archive }) => archive?.needsMoreShards).map(({ name }) => name);
  const next = [4, 3, 2].map((factor) => factor * found.shards).find((count) => count <= SHARDS_MAX);
  const remedy =
    next === undefined ? "shorten retention" : `it is time to run \`reshard ${next}\`, or to shorten retention`;
  return full.length > 0 ? [`callers' budgets are lowered on ${full.join(", ")}, for lack of room; ${remedy}`] : [];
}

/** Shard 0 knows how far a reshard is. */
const firstShard = (/** @type {Status} */ { objects }) => objects.find(({ name }) => name === "shard-0");

/** The count that a reshard leads to, if there is one that can be continued. */
const unfinishedReshard = (/** @type {Status} */ status) => firstShard(status)?.reshardTo;

/** Whether a reshard is given up, and some objects may not know it yet. */
const isAborting = (/** @type {Status} */ status) => firstShard(status)?.isAbortingReshard === true;
