// Keeps one workerd process running on a given socket and state folder, restarting it after a crash or a new build.

/** @import { ChildProcess } from "node:child_process" */
/** @import { WorkerConfig } from "../shared/runtime_config.mjs" */
/** @import { Children } from "./children.mjs" */
/** @import { Socket } from "./port.mjs" */
/** @import { State } from "./state.mjs" */
import fs from "node:fs";
import path from "node:path";
import { setTimeout } from "node:timers/promises";
import { Failure } from "../shared/failure.mjs";
import { scratchFolder } from "../shared/files.mjs";
import { findWorkerd } from "../shared/programs.mjs";
import { writeRuntime } from "../shared/runtime_config.mjs";
import { whyNotServing } from "./health.mjs";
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
const SETTLED_MS = 5_000;

/** The maximum delay before a restart, in milliseconds. */
const BACKOFF_MS_MAX = 2_000;

/**
 * How many times workerd may crash before its first response. After that, the Worker or its configuration is assumed to
 * be broken.
 */
const DEATHS_BEFORE_ANSWER_MAX = 3;

/** Returns the exponential backoff before a restart, in milliseconds. The first restart is immediate. */
export const backoffMs = (/** @type {number} */ deathsInARow) =>
  deathsInARow < 2 ? 0 : Math.min(50 * 2 ** deathsInARow, BACKOFF_MS_MAX);

export class Runtime {
  #children;
  #state;
  #socket;
  #scratch = scratchFolder();
  #hasAnswered = false;
  /** @type {{ file: string, env: NodeJS.ProcessEnv } | undefined} The configuration that workerd should run. */
  #wanted;
  /** @type {ChildProcess | undefined} */
  #child;

  /** @param {Children} children @param {State} state @param {Socket} socket */
  constructor(children, state, socket) {
    this.#children = children;
    this.#state = state;
    this.#socket = socket;
    this.origin = socket.host.origin(socket.port);
  }

  /**
   * Starts workerd with this backend, replacing any running instance. If loading fails, the old instance keeps running.
   */
  async load(/** @type {Backend} */ { config, site, variables, v8Flags }) {
    // Give workerd its own copy of the Worker, so that a restart in the middle of a build still finds a complete one.
    const folder = fs.mkdtempSync(path.join(this.#scratch, "build-"));
    const options = { variables: config.vars, secrets: Object.keys(variables), site, state: this.#state.objects };
    const file = await retryBriefly(() => writeRuntime(folder, config, { ...options, v8Flags }));
    const earlier = this.#wanted;
    this.#wanted = { file, env: { ...process.env, ...variables } };
    if (earlier) {
      this.#child?.kill("SIGKILL");
      fs.rmSync(path.dirname(earlier.file), { recursive: true, force: true });
    } else {
      this.#keepRunning().catch((error) => this.#children.stop(error));
    }
  }

  /** Waits for the Worker to respond. Resolves with `undefined` if it is serving, and otherwise with the reason. */
  async whyNotServing() {
    const reason = await whyNotServing(this.origin, this.#children.signal, this.#wanted?.env.CONCLAVE_OPERATOR_TOKEN);
    this.#hasAnswered = true;
    return reason;
  }

  async #keepRunning() {
    const { signal } = this.#children;
    let deathsInARow = 0;
    while (this.#wanted) {
      const running = this.#wanted;
      const began = Date.now();
      const how = await this.#run(running.file, running.env);
      signal.throwIfAborted();
      if (running !== this.#wanted) continue;
      deathsInARow = Date.now() - began < SETTLED_MS ? deathsInARow + 1 : 1;
      if (!this.#hasAnswered && deathsInARow >= DEATHS_BEFORE_ANSWER_MAX) {
        throw new Failure(`the runtime died ${deathsInARow} times during startup (${how}); see its output above`);
      }
      console.error(`the runtime died (${how}); restarting it with the same state`);
      await setTimeout(backoffMs(deathsInARow), undefined, { signal });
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
    return child.pid === undefined ? ended : ended.finally(this.#state.shareWith(child.pid));
  }
}
