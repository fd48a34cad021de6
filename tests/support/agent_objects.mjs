// Runs a Worker with `AgentObject`s in its own workerd, behind an address that stays the same when workerd is killed.
// `stop` fails if the Worker has passed a limit of Cloudflare. V8 itself enforces the limit on the JavaScript heap.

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
 * V8 ends workerd when the heap cannot stay within this many MiB. That catches a peak between two samples of
 * `LimitsMonitor`. The flag does not cover buffers and WebAssembly memories, which `LimitsMonitor` counts.
 */
const HEAP_LIMIT = `--max-heap-size=${Math.floor(CLOUDFLARE.memoryBytes / 2 ** 20)}`;
const OUT_OF_HEAP = "JavaScript heap out of memory";

export class AgentObjects {
  #folder = temporaryFolder();
  /** It closes no idle connection, so no request can meet one that is just closing. */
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
  /** The paths whose requests are dropped, like a lost webhook. @type {Set<string>} */
  lost = new Set();

  /** Chooses the address. A deployment needs it before the Worker can know the deployment's. */
  async listen() {
    await once(this.#front.listen(0, "127.0.0.1"), "listening");
    this.url = `http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (this.#front.address()).port}`;
    return this;
  }

  /**
   * Bundles and starts the Worker. It gets the variables `CONCLAVE_URL`, `PUBLIC_URL` and `CREDENTIAL`.
   * @param {string | Record<string, string>} deployment Its address. Or its variables, if the Worker has the backend in
   *   it.
   * @param {string} [entry] A path in the checkout. @param {string} [className]
   */
  async start(deployment, entry = "tests/support/agent_objects/worker.js", className = "Agent") {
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
    const modules = probedModules(path.basename(main), [className, ...own]);
    for (const { name, esModule } of modules) fs.writeFileSync(path.join(main, "..", name), esModule);
    const bindings = [[className.toUpperCase(), className], ...own.map((name) => [name, name])];
    const config = {
      name: "agents",
      main: path.join(main, "..", modules[0].name),
      compatibility_date: "2026-11-17",
      durable_objects: { bindings: bindings.map(([name, class_name]) => ({ name, class_name })) },
      migrations: [{ new_sqlite_classes: [className, ...own] }],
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

  /** The folder with the objects' files. */
  get state() {
    return path.join(this.#folder.path, "state");
  }

  get pid() {
    return this.#runtime?.pid;
  }

  /**
   * Kills workerd with SIGKILL, and starts it on the same storage.
   * @param {(stateFolder: string) => void} [meanwhile] May change the objects' files.
   */
  async restart(meanwhile) {
    await this.#kill();
    meanwhile?.(this.state);
    // Only a shell knows the process id before workerd starts.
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
   * Calls a method of the object `name` in agent_objects/worker.js.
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
    // The log has all runtimes, so a restart does not hide this.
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
   * Without this, an endpoint waits ten seconds for its WebSocket to a backend in the Worker, and then uses HTTP.
   * @param {http.IncomingMessage} request @param {import("node:stream").Duplex} client
   */
  #forwardSocket({ url, headers }, client) {
    const onward = net.connect({ host: "127.0.0.1", port: this.#port, noDelay: true });
    const fields = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    onward.write(`GET ${url} HTTP/1.1\r\n${fields.join("")}\r\n`);
    // Expected: the connection breaks when workerd is killed.
    pipeline(client, onward, client, () => undefined);
  }
}
