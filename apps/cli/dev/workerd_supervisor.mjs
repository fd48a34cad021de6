// Keeps one workerd process running on a given socket and state folder, restarting it after a crash or a new build.

/** @import { ChildProcess } from "node:child_process" */
/** @import { WorkerConfig } from "../shared/runtime_config.mjs" */
/** @import { ChildProcesses } from "./child_processes.mjs" */
/** @import { Socket } from "./port.mjs" */
/** @import { StateFolder } from "./state_folder.mjs" */
import fs from "node:fs";
import path from "node:path";
import { setTimeout } from "node:timers/promises";
import { Failure } from "../shared/failure.mjs";
import { createTempFolder } from "../shared/files.mjs";
import { findWorkerd } from "../shared/native_binaries.mjs";
import { writeWorkerdFiles } from "../shared/runtime_config.mjs";
import { waitUntilServing } from "./health.mjs";
import { retryBriefly } from "./retry.mjs";

/**
 * @typedef {object} Backend What workerd serves.
 * @property {WorkerConfig} config
 * @property {string} site The folder of static files, which workerd reads on every request.
 * @property {NodeJS.ProcessEnv} variables Overrides for the variables in `config`. They are never written to a file,
 *   because some are secrets.
 * @property {string[]} [v8Flags] Flags for workerd's JavaScript engine.
 */

/** How long workerd must run, in milliseconds, before a crash no longer counts as a failure to start. */
const STABLE_AFTER_MS = 5_000;

/** The maximum delay before a restart, in milliseconds. */
const BACKOFF_MS_MAX = 2_000;

/**
 * How many times workerd may crash before its first response. After that, the Worker or its configuration is assumed to
 * be broken.
 */
const STARTUP_CRASHES_MAX = 3;

/** Returns the exponential backoff before a restart, in milliseconds. The first restart is immediate. */
export const backoffMs = (/** @type {number} */ consecutiveCrashes) =>
  consecutiveCrashes < 2 ? 0 : Math.min(50 * 2 ** consecutiveCrashes, BACKOFF_MS_MAX);

export class WorkerdSupervisor {
  #children;
  #state;
  #socket;
  #scratch = createTempFolder();
  #hasResponded = false;
  /** @type {{ file: string, env: NodeJS.ProcessEnv } | undefined} The configuration that workerd should run. */
  #desiredConfig;
  /** @type {ChildProcess | undefined} */
  #child;

  /** @param {ChildProcesses} children @param {StateFolder} state @param {Socket} socket */
  constructor(children, state, socket) {
    this.#children = children;
    this.#state = state;
    this.#socket = socket;
    this.origin = socket.host.origin(socket.port);
  }

  /**
   * Starts workerd with this backend, replacing any running instance. If loading fails, the old instance keeps running.
   */
  async loadBuild(/** @type {Backend} */ { config, site, variables, v8Flags }) {
    // Give workerd its own copy of the Worker, so that a restart in the middle of a build still finds a complete one.
    const folder = fs.mkdtempSync(path.join(this.#scratch, "build-"));
    const options = { variables: config.vars, secrets: Object.keys(variables), site, state: this.#state.objects };
    const file = await retryBriefly(() => writeWorkerdFiles(folder, config, { ...options, v8Flags }));
    const earlier = this.#desiredConfig;
    this.#desiredConfig = { file, env: { ...process.env, ...variables } };
    if (earlier) {
      this.#child?.kill("SIGKILL");
      fs.rmSync(path.dirname(earlier.file), { recursive: true, force: true });
    } else {
      this.#keepRunning().catch((error) => this.#children.stop(error));
    }
  }

  /** Waits for the Worker to respond. Resolves with `undefined` if it is serving, and otherwise with the reason. */
  async waitUntilServing() {
    const reason = await waitUntilServing(
      this.origin,
      this.#children.signal,
      this.#desiredConfig?.env.CONCLAVE_OPERATOR_TOKEN,
    );
    this.#hasResponded = true;
    return reason;
  }

  async #keepRunning() {
    const { signal } = this.#children;
    let consecutiveCrashes = 0;
    while (this.#desiredConfig) {
      const running = this.#desiredConfig;
      const startedAt = Date.now();
      const how = await this.#run(running.file, running.env);
      signal.throwIfAborted();
      if (running !== this.#desiredConfig) continue;
      consecutiveCrashes = Date.now() - startedAt < STABLE_AFTER_MS ? consecutiveCrashes + 1 : 1;
      if (!this.#hasResponded && consecutiveCrashes >= STARTUP_CRASHES_MAX) {
        throw new Failure(`the runtime died ${consecutiveCrashes} times during startup (${how}); see its output above`);
      }
      console.error(`the runtime died (${how}); restarting it with the same state`);
      await setTimeout(backoffMs(consecutiveCrashes), undefined, { signal });
    }
  }

  /** Runs one workerd process, and resolves with a description of how it exited. */
  async #run(/** @type {string} */ file, /** @type {NodeJS.ProcessEnv} */ env) {
    const { host, port, descriptor } = this.#socket;
    const socket = descriptor === undefined ? `--socket-addr=http=${host.withPort(port)}` : "--socket-fd=http=3";
    const { child, ended } = this.#children.start(findWorkerd(), ["serve", file, socket], {
      stdio: ["ignore", 2, 2, descriptor ?? "ignore"],
      env,
    });
    this.#child = child;
    return child.pid === undefined ? ended : ended.finally(this.#state.registerProcess(child.pid));
  }
}
