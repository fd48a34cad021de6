// Counts what Cloudflare limits and local workerd does not, and fails the tests that pass a limit. Start at
// `LimitsMonitor`.
//
// No test has to ask for it. `AgentObjects` watches its runtime, and `UserMachine` every Worker with our backend that
// wrangler, Vite or `conclave/testing` runs. Their `stop()` throws. `cloudflare_limits/probe.js` does the counting,
// inside the isolate.
//
// This is a model of Cloudflare, from its documentation. An *event* is a request, an RPC call, a WebSocket message or
// an alarm. All that an object does counts for its newest event, as on Cloudflare.
//
// - `cpuMs`: the CPU time of workerd's main thread, never the time on the clock. About ten times a second it is divided
//   among the events, by how long each seemed to run. So it is good for seconds, not for milliseconds. It includes
//   SQLite and a little of the probe's own work, and is always 0 outside Linux. After a wait, it misses up to 60 ms of
//   computation that calls nothing of the runtime.
// - `memoryBytes`: the JavaScript heap, buffers, blobs and WebAssembly memories, after a garbage collection. That is
//   what V8 reports: the runtime's own buffers are missing, and quick builds take more. It is sampled, so a short peak,
//   or the last 8 MiB of a peak, can be missed. Here the Worker and all its objects share one isolate, which is the
//   worst case on Cloudflare.
// - `depth`: the invocations in one chain of calls through bindings. An alarm begins a new chain. A chain is not
//   followed over the network.
// - `subrequests`: one event's calls of `fetch`, of objects and of entrypoints. Calls of R2 are missing.
// - `rowBytes`: the values that one SQL statement binds, or the largest of them if it inserts several rows.
//   `storage.kv` is missing, also from `rowsRead` and `rowsWritten`.
//
// The last 150 ms of a runtime that is killed are not counted.

import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { json } from "node:stream/consumers";
import { temporaryFolder } from "./deployment.mjs";
import { readProcStat } from "./stat.mjs";
import { until } from "./until.mjs";

/** The defaults of the paid plan. The starter asks for more CPU time, but an app's own Worker may not. */
export const CLOUDFLARE = { cpuMs: 30_000, memoryBytes: 128e6, depth: 16, subrequests: 10_000, rowBytes: 2e6 };

const NO_PEAKS = { cpuMs: 0, memoryBytes: 0, depth: 0, subrequests: 0, rowBytes: 0 };
const NO_SUMS = { totalCpuMs: 0, rowsRead: 0, rowsWritten: 0, events: 0 };
const POLL_MS = 100;

/**
 * @typedef {keyof typeof CLOUDFLARE} Limit
 * @typedef {{ peaks: Partial<Record<Limit, [count: number, event: string]>>, sums: typeof NO_SUMS }} Report
 */

export class LimitsMonitor {
  #folder = temporaryFolder();
  #finder = setInterval(() => this.#findRuntimes(), POLL_MS).unref();
  /** How many reports each runtime has sent, by its process id. @type {Map<number, number>} */
  #reports = new Map();
  #counts = { ...NO_PEAKS, ...NO_SUMS };
  /** The first time that each limit was passed. @type {Map<Limit, string>} */
  #exceeded = new Map();
  #limits = { ...CLOUDFLARE };
  #takers = 0;
  /** @type {Promise<void> | undefined} */
  #paused;
  /** The report that each runtime is working on. @type {Map<number, Promise<unknown>>} */
  #pendingReports = new Map();

  /** A probe listens on the Unix socket `PID.sock` in this folder, where `PID` is its workerd's. */
  get folder() {
    return this.#folder.path;
  }

  /** Makes a limit stricter. @param {Limit} limit @param {number} max */
  lower(limit, max) {
    this.#limits[limit] = Math.min(this.#limits[limit], max);
  }

  /** Returns the peaks and the sums since the last call, or since the start. It takes a third of a second. */
  async take() {
    this.#takers += 1;
    await this.#waitForReports().finally(() => (this.#takers -= 1));
    const counts = this.#counts;
    this.#counts = { ...NO_PEAKS, ...NO_SUMS };
    return counts;
  }

  /**
   * Stops the probes' timers and samples of memory, which cost more CPU time than a short event. Rows are still
   * counted. Returns a function that resumes them.
   */
  async pause() {
    let resume = () => {};
    this.#paused = new Promise((resolve) => (resume = resolve));
    await Promise.all(this.#pendingReports.values());
    return resume;
  }

  /** Throws if a limit was passed since the last call. `stop` runs before that, after the last count. */
  async check(/** @type {() => Promise<void>} */ stop) {
    await this.#waitForReports().finally(stop);
    const passed = [...this.#exceeded.values()];
    this.#exceeded.clear();
    if (passed.length > 0) throw new Error(`Cloudflare would have stopped this Worker:\n${passed.join("\n")}`);
  }

  close() {
    clearInterval(this.#finder);
    this.#folder.remove();
  }

  /** One report may be under way, and an event's CPU time comes one report after its other counts. */
  async #waitForReports() {
    this.#findRuntimes();
    const before = [...this.#reports];
    await until("the probes", () => before.every(([pid, count]) => (this.#reports.get(pid) ?? Infinity) >= count + 3));
  }

  #findRuntimes() {
    for (const name of fs.readdirSync(this.folder)) {
      const pid = Number(/^(\d+)\.sock$/.exec(name)?.[1]);
      if (pid && !this.#reports.has(pid)) void this.#pollRuntime(pid, path.join(this.folder, name));
    }
  }

  /** @param {number} pid @param {string} socketPath */
  async #pollRuntime(pid, socketPath) {
    for (let count = 0; ; count += 1) {
      this.#reports.set(pid, count);
      await this.#paused;
      const asking = requestReport(socketPath, `/?cpuMs=${threadCpuMs(pid)}${this.#takers > 0 ? "&collect" : ""}`);
      this.#pendingReports.set(pid, asking);
      const report = await asking;
      if (report === undefined) break;
      this.#add(report);
    }
    // A runtime that is still starting is found again.
    this.#reports.delete(pid);
  }

  #add(/** @type {Report} */ { peaks, sums }) {
    for (const limit of /** @type {Limit[]} */ (Object.keys(NO_PEAKS))) {
      const [count, event] = peaks[limit] ?? [0, ""];
      const max = this.#limits[limit];
      this.#counts[limit] = Math.max(this.#counts[limit], count);
      if (count > max && !this.#exceeded.has(limit))
        this.#exceeded.set(limit, `${limit} is ${count} in ${event}, and may be ${max}`);
    }
    for (const sum of /** @type {(keyof typeof NO_SUMS)[]} */ (Object.keys(NO_SUMS))) this.#counts[sum] += sums[sum];
  }
}

/**
 * Resolves with `undefined` if the runtime does not listen. An answer that is no report ends the test.
 * @param {string} socketPath @param {string} path @returns {Promise<Report | undefined>}
 */
function requestReport(socketPath, path) {
  return new Promise((resolve, reject) => {
    const request = http.get({ socketPath, path }, (response) => {
      if (response.statusCode !== 200) return reject(new Error(`the probe answers ${response.statusCode}`));
      resolve(/** @type {Promise<Report>} */ (json(response)).catch(() => undefined));
    });
    request.on("error", () => resolve(undefined));
  });
}

function threadCpuMs(/** @type {number} */ pid) {
  return readProcStat(`/proc/${pid}/task/${pid}`)?.cpuMs ?? 0;
}
