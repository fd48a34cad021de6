// Watches a process's use of the disk, to tell its own work from a disk that stalls. Linux only.

import fs from "node:fs";
import { readProcStat } from "../../support/stat.mjs";

/** No divisor of a benchmark's intervals, so that the samples do not keep step with its requests. */
const SAMPLE_MS = 13;

export class DiskWatch {
  #pid;
  #timer;
  /** The periods at whose end the main thread waited for the disk, as pairs of `performance.now()`. */
  #waits = [];

  /** Samples the process until `stop`. */
  constructor(pid) {
    this.#pid = pid;
    let previousMs = performance.now();
    this.#timer = setInterval(() => {
      const nowMs = performance.now();
      if (readProcStat(`/proc/${pid}`)?.state === "D") this.#waits.push([previousMs, nowMs]);
      previousMs = nowMs;
    }, SAMPLE_MS);
  }

  /**
   * Estimates how many milliseconds the main thread has waited for the disk, between two values of `performance.now()`.
   */
  waitedMs(fromMs, toMs) {
    const overlap = ([startMs, endMs]) => Math.max(Math.min(endMs, toMs) - Math.max(startMs, fromMs), 0);
    return this.#waits.reduce((sum, wait) => sum + overlap(wait), 0);
  }

  /** What the process has written since its start, to files and to sockets. */
  writtenBytes() {
    return Number(/^wchar: (\d+)/m.exec(fs.readFileSync(`/proc/${this.#pid}/io`, "latin1"))[1]);
  }

  stop() {
    clearInterval(this.#timer);
  }
}
