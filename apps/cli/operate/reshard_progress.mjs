// Turns the deployment's answers to `reshard` into a line of progress, and adds up the pause. Does no I/O.

/** @import { Responses } from "./deployment.mjs" */
import { duration } from "../shared/terminal.mjs";

/** @typedef {Responses["reshard"]} Answer */

/** How long a deployment keeps the copy of a silent command, in milliseconds (crates/topiclog/src/host/takeover.rs). */
const COPY_KEPT_MS = 3_600_000;

/** What one run of the command has heard. All times are milliseconds. */
export class ReshardProgress {
  #totalBytes;
  /** @type {{ answer: Answer, atMs: number } | undefined} */
  #latest;
  /** An earlier run may have copied a part, so the speed counts from here. @type {{ bytes: number, atMs: number } | undefined} */
  #start;
  #pausedMs = 0;

  /** @param {number} totalBytes The size of all shards. */
  constructor(totalBytes) {
    this.#totalBytes = totalBytes;
  }

  /** The stage of the latest answer. */
  get stage() {
    return this.#latest?.answer.stage ?? "starting";
  }

  /** The reshard's id, from the first answer on. */
  get id() {
    return this.#latest?.answer.id;
  }

  /** How long publishes were paused. It is 0 if this run has not seen the pause. */
  get pausedMs() {
    return this.#pausedMs;
  }

  /** Records an answer, and returns the line that shows it. @param {Answer} answer @param {number} atMs */
  record(answer, atMs) {
    // An answer has only its own call's share, and a long pause goes on between the calls.
    if (this.#latest?.answer.stage === "paused") this.#pausedMs += atMs - this.#latest.atMs;
    else this.#pausedMs += answer.pausedMs ?? 0;
    this.#latest = { answer, atMs };
    switch (answer.stage) {
      case "copying":
        return this.#describeCopy(answer.bytes, atMs);
      case "catching-up":
        // A short pause begins and ends within the next call, so this line is on the screen meanwhile.
        if (answer.changes === 0) return "Copying the last changes, which ends with a pause";
        return `Catching up; about ${answer.changes.toLocaleString("en")} changed rows left`;
      case "paused":
        return `Publishes are paused; about ${answer.changes.toLocaleString("en")} changed rows left`;
      case "pruning":
        return `The new shards serve. The old ones have deleted ${answer.deleted.toLocaleString("en")} copied envelopes`;
      case "done":
        return "Done";
    }
  }

  /** Records a temporary failure, and returns whether to try again. Only the copy is lost without the command. */
  recordFailure(/** @type {number} */ atMs) {
    // An outage says nothing about the speed.
    this.#start = undefined;
    if (this.#latest === undefined || atMs - this.#latest.atMs >= COPY_KEPT_MS) return false;
    return this.stage === "copying" || this.stage === "catching-up";
  }

  #describeCopy(/** @type {number} */ bytes, /** @type {number} */ atMs) {
    this.#start ??= { bytes, atMs };
    const leftMs = ((this.#totalBytes - bytes) * (atMs - this.#start.atMs)) / (bytes - this.#start.bytes);
    const left = leftMs > 0 && Number.isFinite(leftMs) ? `; about ${duration(leftMs)} left` : "";
    return `Copied ${Math.min(Math.floor((100 * bytes) / this.#totalBytes), 99)} %${left}`;
  }
}
