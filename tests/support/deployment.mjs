// Starts and stops a test deployment: the built Worker on the server of `conclave dev`.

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
 * @property {number} [shards] The number of topic shards. Tests default to several, which runs more of the code.
 * @property {string} [state] A folder that outlives the deployment. By default the state is fresh.
 * @property {number} [port] 0 picks a free port.
 * @property {Record<string, string | number | boolean>} [variables] The Worker's variables.
 * @property {boolean} [testBuild] Enables the Worker's test-only features.
 * @property {string} [worker] The folder of another build of the Worker.
 * @property {boolean} [direct] Omits the gateway, to measure the Worker alone.
 * @property {string} [trustedProxies] The addresses whose `X-Forwarded-For` the gateway believes.
 * @property {number} [tripMs] Puts a link with this round trip in front: `url` is then the link's.
 */

const root = fileURLToPath(new URL("../../", import.meta.url));
const SERVER = "apps/cli/tools/serve.mjs";
const GATEWAY = "target/debug/conclave-gateway";
const OBJECTS = /^objects keep their storage in (.+)\n/m;

/**
 * Variables for a test that intercepts or counts an endpoint's publishes or lookups. They would travel on its
 * WebSocket.
 */
export const CALLS_OVER_HTTP = { CONCLAVE_MAX_SOCKET_CALLS: "0" };

/** The option for tests of views and logins. Several of their faults did not show on loopback. */
export const DELAYED_LINK = { tripMs: 50 };

/**
 * An install leaves thousands of files, and a disk may take milliseconds for each. Unlike `rmSync`, `rm` deletes
 * several at once. It runs in a child, so that this call blocks: a process that exits waits for no promise.
 * @param {string} folder
 */
function removeFolder(folder) {
  const script = "fs.promises.rm(process.argv[1], { recursive: true, force: true })";
  execFileSync(process.execPath, ["--eval", script, folder], { env: {}, timeout: 4 * DEFAULT_DEADLINE_MS });
}

/** A folder for one test's state, removed with `remove`. */
export function temporaryFolder() {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-test-"));
  return { path: folder, remove: () => removeFolder(folder) };
}

/**
 * The processes that `pid` started, by id.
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
   * Starts a deployment and waits until it answers.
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
    // The local server turns files on, and a deployment does not.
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
    // The line says that the build is there. The input stays open: the server ends when this process closes it.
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

  /** The process ids of the runtime behind the port. Starts no `ps`, so it suits polling. */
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

  /** Ends the deployment and everything it started. */
  async stop() {
    this.#link?.stop();
    const ended = new Promise((resolve) => this.#process.once("exit", resolve));
    if (this.#process.exitCode === null && this.#process.signalCode === null) {
      this.#process.kill("SIGTERM");
      await ended;
    }
  }
}
