// Measures the resources that Cloudflare limits but local workerd does not, and fails any test that exceeds a limit.
// Start reading at `LimitsMonitor`.
//
// Tests do not have to opt in. `AgentObjects` monitors its own runtime, and `UserMachine` monitors every Worker with
// our backend that wrangler, Vite or `conclave/testing` runs. Their `stop()` methods throw if a limit was exceeded. The
// measuring is done inside the isolate by `cloudflare_limits/probe.js`.
//
// This is a model of Cloudflare, based on its documentation. An *event* is a request, an RPC call, a WebSocket message
// or an alarm. As on Cloudflare, all the work of a Durable Object is attributed to its most recent event.
//
// - `cpuMs`: the CPU time of workerd's main thread, never wall-clock time. About ten times a second, it is divided
//   among the events in proportion to how long each appeared to run, so it is accurate to seconds rather than
//   milliseconds. It includes SQLite and a little of the probe's own work, and is always 0 outside Linux. After a wait,
//   it misses up to 60 ms of computation that makes no calls to the runtime.
// - `memoryBytes`: the JavaScript heap, buffers, blobs and WebAssembly memories, as V8 reports them after a garbage
//   collection. The runtime's own buffers are not included, and quick builds use more memory. The value is sampled, so
//   a short peak, or the last 8 MiB of a peak, can be missed. Locally, the Worker and all its objects share one
//   isolate, which is the worst case on Cloudflare.
// - `depth`: the number of invocations in one chain of calls through bindings. An alarm starts a new chain. Chains are
//   not tracked across the network.
// - `subrequests`: the calls that one event makes to `fetch`, to objects and to entrypoints. Calls to R2 are not
//   counted.
// - `rowBytes`: the total size of the values that one SQL statement binds, or the size of the largest value if the
//   statement inserts several rows. `storage.kv` is not counted here, nor in `rowsRead` and `rowsWritten`.
//
// If a runtime is killed, its last 150 ms are not counted.

import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { json } from "node:stream/consumers";
import { temporaryFolder } from "./deployment.mjs";
import { readProcStat } from "./stat.mjs";
import { until } from "./until.mjs";

/**
 * The default limits of Cloudflare's paid plan. The starter configures more CPU time, but an app's own Worker might
 * not.
 */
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
  /**
   * The number of reports that each runtime has sent, by process id.
   * @type {Map<number, number>}
   */
  #reports = new Map();
  #counts = { ...NO_PEAKS, ...NO_SUMS };
  /**
   * A description of the first violation of each limit.
   * @type {Map<Limit, string>}
   */
  #exceeded = new Map();
  #limits = { ...CLOUDFLARE };
  #takers = 0;
  /** @type {Promise<void> | undefined} */
  #paused;
  /**
   * The pending report request of each runtime, by process id.
   * @type {Map<number, Promise<unknown>>}
   */
  #pendingReports = new Map();

  /** The folder in which each probe listens on the Unix socket `PID.sock`, where `PID` is its workerd's process id. */
  get folder() {
    return this.#folder.path;
  }

  /**
   * Lowers `limit` to `max`, unless it is already lower.
   * @param {Limit} limit @param {number} max
   */
  lower(limit, max) {
    this.#limits[limit] = Math.min(this.#limits[limit], max);
  }

  /**
   * Returns the peaks and totals since the previous call, or since monitoring started. Takes about a third of a second.
   */
  async take() {
    this.#takers += 1;
    await this.#waitForReports().finally(() => (this.#takers -= 1));
    const counts = this.#counts;
    this.#counts = { ...NO_PEAKS, ...NO_SUMS };
    return counts;
  }

  /**
   * Pauses the probes' timers and memory sampling, which use more CPU time than a short event does. Rows are still
   * counted. Returns a function that resumes the probes.
   */
  async pause() {
    let resume = () => {};
    this.#paused = new Promise((resolve) => (resume = resolve));
    await Promise.all(this.#pendingReports.values());
    return resume;
  }

  /** Waits for the final reports and calls `stop`, then throws if a limit was exceeded since the previous check. */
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

  /**
   * Waits for three more reports from each runtime, because one report may already be in flight, and an event's CPU
   * time arrives one report after its other counts.
   */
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
    // If the runtime is still starting, `#findRuntimes` will discover it again.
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
 * Requests a report from a probe. Resolves with `undefined` if the runtime is not listening, and rejects, which fails
 * the test, if the response status is not 200.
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
