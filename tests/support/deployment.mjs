// Starts and stops a test deployment, which runs the built Worker on the same server as `conclave dev`.

import { spawn, execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { Relay } from "./relay.mjs";
import { DEFAULT_DEADLINE_MS, until } from "./until.mjs";

/**
 * @typedef {object} Options
 * @property {number} [shards] The number of topic shards. The default is several, which exercises more of the code.
 * @property {string} [state] A state folder that outlives the deployment. By default, the state starts out empty.
 * @property {number} [port] The port to listen on, or 0 to pick a free one.
 * @property {Record<string, string | number | boolean>} [variables] The Worker's variables.
 * @property {boolean} [testBuild] Enables the Worker's test-only features.
 * @property {string} [worker] The folder of an alternative build of the Worker.
 * @property {boolean} [direct] Omits the gateway, to measure the Worker alone.
 * @property {string} [trustedProxies] The addresses whose `X-Forwarded-For` header the gateway trusts.
 * @property {number} [tripMs] Adds a relay that simulates this round-trip time. `url` then points to the relay.
 */

const root = fileURLToPath(new URL("../../", import.meta.url));
const SERVER = "apps/cli/tools/serve.mjs";
const GATEWAY = "target/debug/conclave-gateway";
const OBJECTS = /^objects keep their storage in (.+)\n/m;

/**
 * Worker variables that force endpoints to make their calls over HTTP instead of the WebSocket, so that a test can
 * intercept or count publishes and lookups.
 */
export const CALLS_OVER_HTTP = { CONCLAVE_MAX_SOCKET_CALLS: "0" };

/**
 * Deployment options that add network latency for view and login tests, because several bugs in those areas did not
 * reproduce over loopback.
 */
export const DELAYED_LINK = { tripMs: 50 };

/**
 * Deletes a folder recursively and blocks until it is gone.
 *
 * An install leaves thousands of files, each of which can take milliseconds to delete, so this uses `rm`, which deletes
 * files concurrently, unlike `rmSync`. It runs in a child process to keep the call synchronous, because an exiting
 * process does not wait for promises.
 * @param {string} folder
 */
function removeFolder(folder) {
  const script = "fs.promises.rm(process.argv[1], { recursive: true, force: true })";
  execFileSync(process.execPath, ["--eval", script, folder], { env: {}, timeout: 4 * DEFAULT_DEADLINE_MS });
}

/** Creates a temporary folder for one test's state. Call `remove` on the result to delete it. */
export function temporaryFolder() {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-test-"));
  return { path: folder, remove: () => removeFolder(folder) };
}

/**
 * Returns the id and command of each child process of `pid`.
 * @param {number | undefined} pid
 */
export function childProcesses(pid) {
  const listing = execFileSync("ps", ["-o", "pid=,ppid=,comm=", "-A"], { encoding: "utf8" });
  return listing
    .split("\n")
    .map((line) => line.trim().split(/\s+/))
    .filter(([, parent]) => Number(parent) === pid)
    .map(([child, , command]) => ({ pid: Number(child), command }));
}

export class Deployment {
  #process;
  url = "";
  /** @type {Relay | undefined} */
  #link;
  /** @type {Buffer[]} */
  #log = [];
  /** The folder in which the server records the processes that use its state. */
  #stateUsers = "";

  /**
   * Starts a deployment and waits until it is ready.
   * @param {Options} [options]
   */
  static async start({
    shards = 16,
    state,
    port = 0,
    variables = {},
    testBuild = false,
    worker = testBuild ? "target/worker-test" : "target/worker",
    direct = false,
    trustedProxies,
    tripMs,
  } = {}) {
    const flags = ["--port", String(port), "--worker", worker];
    // The local server enables file attachments by default. Disable them to match a real deployment.
    for (const [name, value] of Object.entries({
      CONCLAVE_FILES_ENABLED: false,
      ...variables,
      CONCLAVE_SHARDS: shards,
    }))
      flags.push("--var", `${name}=${value}`);
    if (state) flags.push("--state", state);
    if (!direct) flags.push("--gateway", GATEWAY);
    const deployment = new this(flags, { CONCLAVE_GATEWAY_TRUSTED_PROXIES: trustedProxies });
    await deployment.#waitUntilReady();
    if (tripMs) {
      deployment.#link = Object.assign(await Relay.start(deployment.url), { tripMs });
      deployment.url = deployment.#link.url;
    }
    return deployment;
  }

  /** @param {string[]} flags @param {NodeJS.ProcessEnv} [env] */
  constructor(flags, env) {
    this.#process = spawn(process.execPath, [SERVER, ...flags], { cwd: root, env: { ...process.env, ...env } });
    // A line on stdin signals that the build is ready. Keep stdin open, because the server exits when it is closed.
    this.#process.stdin.on("error", () => {}).write("\n");
    this.#process.stderr.on("data", (chunk) => this.#log.push(chunk));
  }

  async #waitUntilReady() {
    const lines = createInterface({ input: this.#process.stdout });
    lines.on("line", (line) => {
      const match = /^ready (http:\/\/127\.0\.0\.1:\d+)$/.exec(line);
      if (match) this.url = match[1];
    });
    const hasEnded = () => this.#process.exitCode !== null || this.#process.signalCode !== null;
    const isReady = () => this.url !== "" && OBJECTS.test(this.log);
    await until("the deployment to be ready", () => isReady() || hasEnded(), 2 * DEFAULT_DEADLINE_MS).catch((error) => {
      this.#process.kill("SIGTERM");
      throw new Error(`${error.message}\n${this.log}`);
    });
    const objects = OBJECTS.exec(this.log)?.[1];
    if (this.url === "" || !objects) throw new Error(`the deployment ended before it was ready\n${this.log}`);
    this.#stateUsers = path.join(objects, "../processes");
  }

  /** Everything the deployment has written to its log. */
  get log() {
    return Buffer.concat(this.#log).toString();
  }

  /** Returns the ids of the deployment's runtime processes. This does not spawn `ps`, so it is cheap enough to poll. */
  runtimes() {
    const users = fs.readdirSync(this.#stateUsers).map((name) => ({ pid: Number(name) }));
    return users.filter(({ pid }) => pid !== this.#process.pid);
  }

  /** Kills the runtime with SIGKILL and waits until a new runtime process exists. */
  async killRuntime() {
    const before = this.runtimes().map(({ pid }) => pid);
    for (const pid of before) process.kill(pid, "SIGKILL");
    await until("another runtime", () => {
      const now = this.runtimes();
      return now.length > 0 && now.every(({ pid }) => !before.includes(pid));
    });
  }

  /** Stops the deployment and every process that it started. */
  async stop() {
    this.#link?.stop();
    const ended = new Promise((resolve) => this.#process.once("exit", resolve));
    if (this.#process.exitCode === null && this.#process.signalCode === null) {
      this.#process.kill("SIGTERM");
      await ended;
    }
  }
}
