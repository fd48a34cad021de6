// Runs one Worker on workerd, with its storage on disk. Unlike a test's `Deployment`, it sends no health check, which
// would warm the isolate up.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { build } from "esbuild";
import { findWorkerd } from "../../../apps/cli/shared/native_binaries.mjs";
import { v8FlagsFromEnv, writeWorkerdFiles } from "../../../apps/cli/shared/runtime_config.mjs";
import { readWranglerFile } from "../../../apps/cli/tools/wrangler_file.mjs";
import { temporaryFolder } from "../../support/deployment.mjs";
import { root } from "../../support/project.mjs";
import { preciseCpuMs } from "../support/cpu.mjs";
import { listeningPort } from "../support/listening_port.mjs";

/** The backend's settings. Every Worker runs with their compatibility date and flags. */
const WRANGLER = readWranglerFile(path.join(root, "wrangler.toml"));

export class Runtime {
  #folder = temporaryFolder();
  #config;
  #process;
  port;

  /**
   * Bundles the Worker `entry` with esbuild's `alias` option, and prepares empty storage for it. `settings` overrides
   * keys of wrangler.toml.
   */
  static async prepare({ entry, alias, settings, variables }) {
    const runtime = new Runtime();
    const folder = runtime.#folder.path;
    const main = path.join(folder, "bundle/worker.js");
    await build({
      entryPoints: [entry],
      outfile: main,
      bundle: true,
      format: "esm",
      platform: "browser",
      external: ["cloudflare:workers"],
      alias,
      loader: { ".wasm": "copy" },
      logLevel: "error",
    });
    const state = path.join(folder, "state");
    fs.mkdirSync(state);
    const config = { ...WRANGLER, assets: undefined, main, ...settings };
    const options = { variables: { ...config.vars, ...variables }, site: "", state, v8Flags: v8FlagsFromEnv() };
    runtime.#config = writeWorkerdFiles(folder, config, options);
    return runtime;
  }

  /** Starts a new process on the existing storage, and resolves as soon as its port is open. */
  async start() {
    const flags = ["serve", this.#config, "--socket-addr=http=127.0.0.1:0", "--control-fd=3"];
    this.#process = spawn(findWorkerd(), flags, { stdio: ["ignore", 2, 2, "pipe"] });
    this.port = await listeningPort(this.#process, "http");
  }

  get pid() {
    return this.#process.pid;
  }

  /** Returns the CPU time of the current process, including the threads that compile and collect garbage. */
  cpuMs() {
    return preciseCpuMs(this.pid);
  }

  /**
   * Ends the process, and checkpoints its databases so that the next one has no write-ahead log to recover. A graceful
   * shutdown does the same, but takes ten seconds with partyserver.
   */
  async stop() {
    await this.#kill();
    for (const file of fs.globSync(`${this.#folder.path}/state/**/*.sqlite`)) {
      using database = new DatabaseSync(file);
      database.exec("PRAGMA wal_checkpoint(TRUNCATE)");
    }
  }

  async #kill() {
    if (this.#process?.kill("SIGKILL")) await once(this.#process, "exit");
  }

  async [Symbol.asyncDispose]() {
    await this.#kill();
    this.#folder.remove();
  }
}
