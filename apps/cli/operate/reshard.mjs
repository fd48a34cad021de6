// Increases a deployment's shard count. The deployment tracks the remaining work
// (crates/topiclog/src/messages/reshard/driver.rs), so this file only repeats one command and reports progress to the
// operator.

/** @import { Context } from "./commands.mjs" */
/** @import { Status } from "./deployment_client.mjs" */
import { parseWholeNumber } from "../shared/command_line.mjs";
import { Failure, errorMessage, TemporaryFailure } from "../shared/failure.mjs";
import { formatDuration, endProgress, showProgress, formatSize } from "../shared/terminal.mjs";
import { CommandRejection } from "./deployment_client.mjs";
import { estimateReshardCost } from "./reshard_cost.mjs";
import { ReshardProgress } from "./reshard_progress.mjs";

export const SHARDS_MAX = 64;

/**
 * A low estimate of a shard's copy rate in bytes per second, for small or archived envelopes (tests/bench/README.md,
 * "Growth").
 */
const SLOW_RATE = 0.25e6;
/** A shard's copy rate for large envelopes, in bytes per second. */
const FAST_RATE = 5e6;

const AFTER_SWITCH =
  "It is too late to abort, because the new shards are already serving. The deployment will finish on its own, and backups are blocked until then.";
const BEFORE_SWITCH =
  "Run this command again to continue, or `abort-reshard` to abort. The deployment keeps the partial copy for an hour, and ends any pause on its own.";

/** Runs the `reshard` command. */
export async function reshard(/** @type {Context} */ { deployment, argument, acceptPause, confirm }) {
  const shards = parseWholeNumber("N", argument, SHARDS_MAX);
  const before = await deployment.call("status");
  const sizes = before.objects.filter(({ name }) => name.startsWith("shard-")).map(({ bytes }) => bytes ?? 0);
  const bytes = sizes.reduce((sum, one) => sum + one, 0);
  const unfinished = firstShardStatus(before)?.reshardTo;
  if (unfinished !== undefined && unfinished !== shards) {
    const remedy = `\`reshard ${unfinished}\`${reshardStage(before) === "switched" ? "" : " or `abort-reshard`"}`;
    throw new Failure(`a reshard to ${unfinished} shards has not finished; run ${remedy} first`);
  }
  if (unfinished === undefined) {
    if (shards === before.shards)
      return { json: { shards, pausedMs: 0 }, text: `The deployment already has ${shards} shard(s).` };
    if (shards % before.shards !== 0)
      throw new Failure(`the deployment has ${before.shards} shards, and the new count must be a multiple of that`);
    // On Cloudflare the shards copy in parallel, whereas a self-hosted runtime runs all of them on one thread.
    const shortest = formatDuration((1_000 * Math.max(...sizes)) / FAST_RATE);
    const longest = formatDuration((1_000 * bytes) / SLOW_RATE);
    const estimate = shortest === longest ? shortest : `${shortest} to ${longest}`;
    const pause = acceptPause ? "for as long as it takes to copy the last changes" : "for a few seconds";
    console.error(
      `Copying ${formatSize(bytes)} will take about ${estimate}. Publishes will only pause at the end, ${pause}.`,
    );
    const { millionRows, dollars } = estimateReshardCost(bytes);
    console.error(
      `Based on that size, the reshard will write up to about ${millionRows} million rows, costing $${dollars} at Cloudflare's list price.`,
    );
    console.error(
      "On Cloudflare, the new shards will be placed near you permanently, unless the deployment sets CONCLAVE_LOCATION_HINT.",
    );
    await confirm(
      `This reshards ${deployment.url} from ${before.shards} to ${shards} shards, and can only be undone by restoring a backup.`,
      before.identifier,
    );
  } else {
    console.error(`Continuing the reshard to ${shards} shards.`);
  }
  const run = new ReshardProgress(bytes);
  await withInterruptSignal(async (signal) => {
    await repeatUntilDone(deployment, { shards, acceptPause }, run, signal);
    if (run.stage === "done") return;
    const outcome = run.stage === "pruning" ? AFTER_SWITCH : await abortAfterInterrupt(deployment);
    throw new Failure(`the reshard was interrupted. ${outcome}`);
  });
  const { pausedMs } = run;
  const pause = pausedMs === 0 ? "" : ` This command paused publishes for ${formatDuration(pausedMs)}.`;
  const text = [
    `The deployment now has ${shards} shards.${pause}`,
    "Take a new backup once `status` shows no warnings. Restoring an older backup also restores its shard count.",
    `Set CONCLAVE_SHARDS to ${shards} when you next deploy, which saves one call each time a Worker starts.`,
  ];
  return { json: { shards, pausedMs }, text: text.join("\n") };
}

const noop = () => {};

/**
 * Runs `work` with a signal that aborts on Ctrl-C. Ignores SIGHUP, because a copy can take hours and should survive a
 * closed terminal.
 * @param {(signal: AbortSignal) => Promise<void>} work
 */
async function withInterruptSignal(work) {
  const controller = new AbortController();
  const interrupt = () => controller.abort();
  // A step can take seconds. Without immediate feedback, the operator would kill the command and leave the partial copy
  // behind.
  controller.signal.addEventListener("abort", () => {
    endProgress();
    console.error("Stopping after the current step.");
  });
  // Use `on` rather than `once`, because a single Ctrl-C can arrive twice: from the terminal and from npx.
  process.on("SIGINT", interrupt).on("SIGHUP", noop);
  // Expected: writes to a closed terminal fail. One listener stays registered to cover writes after `work` has
  // finished.
  process.stderr.off("error", noop).on("error", noop);
  try {
    await work(controller.signal);
  } finally {
    process.off("SIGINT", interrupt).off("SIGHUP", noop);
  }
}

/**
 * Repeats `request` until the reshard is done, or `signal` aborts.
 * @param {Context["deployment"]} deployment
 * @param {object} request
 * @param {ReshardProgress} run
 * @param {AbortSignal} signal
 */
async function repeatUntilDone(deployment, request, run, signal) {
  while (run.stage !== "done" && !signal.aborted) {
    try {
      const response = await deployment.call("reshard", { ...request, id: run.id });
      showProgress(run.record(response, Date.now()));
    } catch (error) {
      // Expected: after Ctrl-C the error is irrelevant, because the reshard is about to be aborted.
      if (signal.aborted) return;
      if (error instanceof CommandRejection) throw await explainRejection(deployment, error);
      if (!(error instanceof TemporaryFailure && run.recordFailure(Date.now())))
        throw new Failure(`${errorMessage(error)}\n${run.stage === "pruning" ? AFTER_SWITCH : BEFORE_SWITCH}`);
      // No delay is needed here, because `call` already backs off between its own attempts.
      endProgress();
      console.error(`Retrying for up to an hour: ${error.message}`);
    }
  }
}

/**
 * Returns the deployment's `rejection` of a reshard call, extended with the state in which it leaves the deployment.
 * The status is always queried, because even the first call can be rejected after shard 0 has joined the reshard.
 */
async function explainRejection(
  /** @type {Context["deployment"]} */ deployment,
  /** @type {CommandRejection} */ rejection,
) {
  // Expected: the deployment may be unreachable. The original refusal is still the failure to report.
  const status = await deployment.call("status").catch(() => undefined);
  const stage = status && reshardStage(status);
  if (stage === "none") return rejection;
  const left = {
    copying: "Publishes are being served. The deployment keeps the copy for an hour, or until you run `abort-reshard`.",
    paused: "Publishes are paused. The deployment will resume them on its own.",
    switched: AFTER_SWITCH,
    "giving-up": "The deployment is still aborting the reshard, and will finish on its own.",
  };
  return new Failure(`${rejection.message}\n${stage === undefined ? BEFORE_SWITCH : left[stage]}`);
}

/** Aborts the reshard after Ctrl-C, and returns a message that describes the outcome. */
async function abortAfterInterrupt(/** @type {Context["deployment"]} */ deployment) {
  try {
    const { aborted } = await deployment.call("abort-reshard");
    // There may be nothing to abort, because the deployment can finish by itself during an outage.
    return aborted
      ? "Nothing was changed, and publishes are being served."
      : "It is no longer running; run `status` to see the current shards.";
  } catch (error) {
    if (error instanceof CommandRejection) throw error;
    throw new Failure(`${errorMessage(error)}\nThe reshard may still be running. Run \`abort-reshard\` to abort it.`);
  }
}

/** Runs the `abort-reshard` command. */
export async function abortReshard(/** @type {Context} */ { deployment }) {
  const { aborted } = await deployment.call("abort-reshard");
  return {
    json: { aborted },
    text: aborted ? "Aborted the reshard. The deployment keeps its current shards." : "No reshard is running.",
  };
}

/** Returns the warnings that `status` prints about an unfinished reshard or the need for more shards. */
export function reshardWarnings(/** @type {Status} */ found) {
  const stage = reshardStage(found);
  if (stage !== "none") {
    const remedy = `run \`reshard ${firstShardStatus(found)?.reshardTo}\` again, or the deployment will abort it after an hour`;
    const warnings = {
      copying: `a reshard is copying data, which blocks backups; if the command is no longer running, ${remedy}`,
      paused: "a reshard has paused publishes; the deployment will resume them on its own",
      switched: "a reshard is cleaning up the old shards, which blocks backups; the deployment will finish on its own",
      "giving-up":
        "a reshard is still being aborted, so publishes may still be paused; the deployment will keep retrying",
    };
    return [warnings[stage]];
  }
  const full = found.objects.filter(({ archive }) => archive?.needsMoreShards).map(({ name }) => name);
  const next = [4, 3, 2].map((factor) => factor * found.shards).find((count) => count <= SHARDS_MAX);
  const remedy = next === undefined ? "shorten retention" : `run \`reshard ${next}\` or shorten retention`;
  return full.length > 0
    ? [`callers' budgets have been reduced on ${full.join(", ")} because space is running low; ${remedy}`]
    : [];
}

/** Returns the status of shard 0, which tracks the progress of a reshard. */
const firstShardStatus = (/** @type {Status} */ { objects }) => objects.find(({ name }) => name === "shard-0");

/**
 * Returns the stage of the current reshard, or "none". During "giving-up", some objects may not have learned of the
 * abort yet.
 */
function reshardStage(/** @type {Status} */ status) {
  const first = firstShardStatus(status);
  if (first?.isAbortingReshard) return "giving-up";
  if (first?.reshardTo === undefined) return "none";
  if (first.reshardTo === status.shards) return "switched";
  return first.state === "paused" ? "paused" : "copying";
}
