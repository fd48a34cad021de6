// Monitors a process's disk usage, to distinguish time spent working from time stalled on the disk. Linux only.

import fs from "node:fs";
import { readProcStat } from "../../support/stat.mjs";

/**
 * The sampling interval. It does not divide any benchmark's interval, so that samples do not stay in phase with the
 * requests.
 */
const SAMPLE_MS = 13;

export class DiskWatch {
  #pid;
  #timer;
  /**
   * The sampling periods that ended with the main thread blocked on the disk, as `[start, end]` pairs of
   * `performance.now()` values.
   */
  #waits = [];

  /** Starts sampling the process, and continues until `stop` is called. */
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
   * Estimates how many milliseconds the main thread was blocked on the disk between two `performance.now()` timestamps.
   */
  waitedMs(fromMs, toMs) {
    const overlap = ([startMs, endMs]) => Math.max(Math.min(endMs, toMs) - Math.max(startMs, fromMs), 0);
    return this.#waits.reduce((sum, wait) => sum + overlap(wait), 0);
  }

  /** Returns the number of bytes that the process has written to files and sockets since it started. */
  writtenBytes() {
    return Number(/^wchar: (\d+)/m.exec(fs.readFileSync(`/proc/${this.#pid}/io`, "latin1"))[1]);
  }

  stop() {
    clearInterval(this.#timer);
  }
}
