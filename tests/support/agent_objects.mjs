// Runs a Worker with `AgentObject`s in its own workerd process, behind a proxy whose address stays the same when
// workerd is killed. `stop` fails if the Worker exceeded one of Cloudflare's limits. V8 itself enforces the limit on
// the JavaScript heap.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import path from "node:path";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream";
import { build } from "esbuild";
import { v8FlagsFromEnv, writeWorkerdFiles } from "../../apps/cli/shared/runtime_config.mjs";
import { ENTRY_POINTS } from "../../www/build/entry_points.mjs";
import { ENTRYPOINT, probedModules, V8_FLAGS } from "./cloudflare_limits/probe_config.mjs";
import { CLOUDFLARE, LimitsMonitor } from "./cloudflare_limits.mjs";
import { temporaryFolder } from "./deployment.mjs";
import { root } from "./project.mjs";

const WASM = "conclave_web_client_bg.wasm";
const BACKEND_CLASSES = ["ConclaveRegistry", "ConclaveSequencer", "ConclaveShard"];

/**
 * The V8 flag that terminates workerd when the heap exceeds the memory limit, given in MiB. This catches a peak between
 * two samples of `LimitsMonitor`. The flag does not cover buffers or WebAssembly memories, which `LimitsMonitor`
 * counts.
 */
const HEAP_LIMIT = `--max-heap-size=${Math.floor(CLOUDFLARE.memoryBytes / 2 ** 20)}`;
const OUT_OF_HEAP = "JavaScript heap out of memory";

export class AgentObjects {
  #folder = temporaryFolder();
  /**
   * The proxy in front of workerd. It keeps idle connections open, so a request cannot race with a connection closing.
   */
  #front = http
    .createServer({ keepAliveTimeout: 0 }, (request, response) => this.#forward(request, response))
    .on("upgrade", (request, client) => this.#forwardSocket(request, client));
  #config = "";
  #port = 0;
  /** @type {import("node:child_process").ChildProcess | undefined} */
  #runtime;
  limits = new LimitsMonitor();
  url = "";
  log = "";
  /** The agents' credential, if the deployment needs one. */
  credential = "";
  /**
   * The paths for which requests are dropped, to simulate a lost webhook.
   * @type {Set<string>}
   */
  lost = new Set();

  /**
   * Starts the proxy and sets `url`. This is separate from `start` because a deployment needs this URL before the
   * Worker can be given the deployment's URL.
   */
  async listen() {
    await once(this.#front.listen(0, "127.0.0.1"), "listening");
    this.url = `http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (this.#front.address()).port}`;
    return this;
  }

  /**
   * Bundles and starts the Worker, with the variables `CONCLAVE_URL`, `PUBLIC_URL` and `CREDENTIAL`.
   * @param {string | Record<string, string>} deployment The deployment's URL, or its variables if the Worker includes
   *   the backend.
   * @param {string} [entry] The entry point, relative to the repository root.
   * @param {string | string[]} [classNames] The Durable Object classes. Each is bound under its name in upper case.
   */
  async start(deployment, entry = "tests/support/agent_objects/worker.js", classNames = "Agent") {
    const classes = [classNames].flat();
    const main = path.join(this.#folder.path, "bundle/worker.js");
    const { state } = this;
    await build({
      entryPoints: [path.join(root, entry)],
      outfile: main,
      bundle: true,
      format: "esm",
      external: ["cloudflare:workers"],
      alias: {
        ...Object.fromEntries(ENTRY_POINTS),
        [`@conclave/client/${WASM}`]: path.join(root, "target/client-package/dist", WASM),
        "conclave/worker": path.join(root, "apps/cli/worker/index.js"),
        "#backend": path.join(root, "target/worker/entry.js"),
        "#verify-page": "data:text/javascript,export default ''",
      },
      loader: { ".wasm": "copy" },
      logLevel: "error",
    });
    fs.mkdirSync(state, { recursive: true });
    const hasBackend = typeof deployment !== "string";
    const own = hasBackend ? BACKEND_CLASSES : [];
    const modules = probedModules(path.basename(main), [...classes, ...own]);
    for (const { name, esModule } of modules) fs.writeFileSync(path.join(main, "..", name), esModule);
    const bindings = [...classes.map((name) => [name.toUpperCase(), name]), ...own.map((name) => [name, name])];
    const config = {
      name: "agents",
      main: path.join(main, "..", modules[0].name),
      compatibility_date: "2026-11-17",
      durable_objects: { bindings: bindings.map(([name, class_name]) => ({ name, class_name })) },
      migrations: [{ new_sqlite_classes: [...classes, ...own] }],
    };
    const variables = hasBackend
      ? deployment
      : { CONCLAVE_URL: deployment, PUBLIC_URL: this.url, CREDENTIAL: this.credential };
    const options = { variables, site: "", state, v8Flags: [...v8FlagsFromEnv(), ...V8_FLAGS, HEAP_LIMIT] };
    this.#config = writeWorkerdFiles(path.join(this.#folder.path, "runtime"), config, options);
    const socket = `(name = "limits", http = (), service = (name = "worker", entrypoint = "${ENTRYPOINT}")), `;
    fs.writeFileSync(this.#config, fs.readFileSync(this.#config, "utf8").replace("sockets = [", `$&${socket}`));
    await this.restart();
  }

  /** The folder in which the Durable Objects store their files. */
  get state() {
    return path.join(this.#folder.path, "state");
  }

  /** The URL of the current workerd process, for streams whose headers the proxy would hold until their first bytes. */
  get directUrl() {
    return `http://127.0.0.1:${this.#port}`;
  }

  get pid() {
    return this.#runtime?.pid;
  }

  /**
   * Kills workerd with SIGKILL, and restarts it with the same storage.
   * @param {(stateFolder: string) => void} [meanwhile] Runs while workerd is down, and may modify the objects' files.
   */
  async restart(meanwhile) {
    await this.#kill();
    meanwhile?.(this.state);
    // The socket's name must contain workerd's process id. Start workerd from a shell, because `exec` keeps the shell's
    // process id (`$$`).
    const script = 'exec "$@" --socket-addr=http=127.0.0.1:0 --control-fd=3 "--socket-addr=limits=unix:$0/$$.sock"';
    const command = [path.join(root, "node_modules/workerd/bin/workerd"), "serve", this.#config];
    const runtime = spawn("sh", ["-c", script, this.limits.folder, ...command], {
      stdio: ["ignore", "pipe", "pipe", "pipe"],
    });
    this.#runtime = runtime;
    for (const output of [runtime.stdout, runtime.stderr]) output?.on("data", (chunk) => (this.log += chunk));
    const input = /** @type {import("node:stream").Readable} */ (runtime.stdio[3]);
    for await (const line of createInterface({ input })) {
      this.#port = JSON.parse(line).port;
      if (this.#port) return;
    }
    throw new Error(`workerd ended before it was ready\n${this.log}`);
  }

  /**
   * Calls a method on the Durable Object `name`. The methods are defined in agent_objects/worker.js.
   * @param {string} name @param {string} method @param {unknown[]} args
   */
  async call(name, method, ...args) {
    const response = await fetch(`${this.url}/${name}/${method}`, { method: "POST", body: JSON.stringify(args) });
    if (!response.ok) throw new Error(`${name}.${method}: ${response.status} ${await response.text()}`);
    return (await response.json()).result;
  }

  async stop() {
    await this.limits.check(async () => {
      await this.#kill();
      this.#front.close().closeAllConnections();
      this.#folder.remove();
      this.limits.close();
    });
    // The log covers every workerd process so far, so a restart does not hide an out-of-memory crash.
    if (this.log.includes(OUT_OF_HEAP)) throw new Error(`Cloudflare would have stopped this Worker:\n${OUT_OF_HEAP}`);
  }

  async #kill() {
    if (this.#runtime?.kill("SIGKILL")) await once(this.#runtime, "exit");
  }

  /** @param {http.IncomingMessage} request @param {http.ServerResponse} response */
  #forward(request, response) {
    const { method, url = "", headers } = request;
    if (this.lost.has(url)) return void response.writeHead(204).end();
    const onward = http.request({ host: "127.0.0.1", port: this.#port, method, path: url, headers, agent: false });
    onward.on("response", (answer) =>
      answer.on("error", () => response.destroy()).pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    onward.on("error", () => response.destroy());
    request.pipe(onward);
  }

  /**
   * Proxies a WebSocket upgrade to workerd. Without this, an endpoint would wait ten seconds for its WebSocket to a
   * backend in the Worker, and then fall back to HTTP.
   * @param {http.IncomingMessage} request @param {import("node:stream").Duplex} client
   */
  #forwardSocket({ url, headers }, client) {
    const onward = net.connect({ host: "127.0.0.1", port: this.#port, noDelay: true });
    const fields = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    onward.write(`GET ${url} HTTP/1.1\r\n${fields.join("")}\r\n`);
    // Ignore errors, because the connection is expected to break when workerd is killed.
    pipeline(client, onward, client, () => undefined);
  }
}
