// Turns the deployment's `reshard` responses into a progress line, and totals how long publishes were paused. Does no
// I/O.

/** @import { Responses } from "./deployment_client.mjs" */
import { formatDuration } from "../shared/terminal.mjs";

/** @typedef {Responses["reshard"]} ReshardResponse */

/**
 * How long a deployment keeps a reshard's partial copy after it last heard from the command, in milliseconds
 * (crates/topiclog/src/objects/host/abandoned_job_takeover.rs).
 */
const COPY_KEPT_MS = 3_600_000;

/** The progress of a reshard, as observed by one run of the command. All times are in milliseconds. */
export class ReshardProgress {
  #totalBytes;
  /** @type {{ response: ReshardResponse, atMs: number } | undefined} */
  #latest;
  /**
   * The baseline for measuring the copy rate. It need not be zero bytes, because an earlier run may have copied some of
   * the data.
   * @type {{ bytes: number, atMs: number } | undefined}
   */
  #start;
  #pausedMs = 0;

  /** @param {number} totalBytes The size of all shards. */
  constructor(totalBytes) {
    this.#totalBytes = totalBytes;
  }

  /** The stage reported by the latest response, or "starting" before the first. */
  get stage() {
    return this.#latest?.response.stage ?? "starting";
  }

  /** The reshard's id, or `undefined` before the first response. */
  get id() {
    return this.#latest?.response.id;
  }

  /** How long publishes were paused, or 0 if this run did not observe the pause. */
  get pausedMs() {
    return this.#pausedMs;
  }

  /**
   * Records a response and returns the progress line to display.
   * @param {ReshardResponse} response @param {number} atMs
   */
  record(response, atMs) {
    // A response reports only how long publishes were paused during that call, so also count the time between calls if
    // the pause was already under way.
    if (this.#latest?.response.stage === "paused") this.#pausedMs += atMs - this.#latest.atMs;
    else this.#pausedMs += response.pausedMs ?? 0;
    this.#latest = { response, atMs };
    switch (response.stage) {
      case "copying":
        return this.#describeCopy(response.bytes, atMs);
      case "catching-up":
        // A short pause starts and ends within the next call, so this line stays on screen throughout the pause.
        if (response.changes === 0) return "Copying the last changes; publishes will pause at the end";
        return `Catching up; about ${response.changes.toLocaleString("en")} changed rows left`;
      case "paused":
        return `Publishes are paused; about ${response.changes.toLocaleString("en")} changed rows left`;
      case "pruning":
        return `The new shards are serving; deleted ${response.deleted.toLocaleString("en")} copied envelopes from the old ones`;
      case "done":
        return "Done";
    }
  }

  /**
   * Records a temporary failure and returns whether to retry. Only the copy stages are retried, because the deployment
   * can finish the later stages without the command.
   */
  recordFailure(/** @type {number} */ atMs) {
    // Reset the baseline so that the outage does not skew the measured copy rate.
    this.#start = undefined;
    if (this.#latest === undefined || atMs - this.#latest.atMs >= COPY_KEPT_MS) return false;
    return this.stage === "copying" || this.stage === "catching-up";
  }

  #describeCopy(/** @type {number} */ bytes, /** @type {number} */ atMs) {
    this.#start ??= { bytes, atMs };
    const leftMs = ((this.#totalBytes - bytes) * (atMs - this.#start.atMs)) / (bytes - this.#start.bytes);
    const left = leftMs > 0 && Number.isFinite(leftMs) ? `; about ${formatDuration(leftMs)} left` : "";
    return `Copied ${Math.min(Math.floor((100 * bytes) / this.#totalBytes), 99)} %${left}`;
  }
}
