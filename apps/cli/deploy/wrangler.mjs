// Runs wrangler, Cloudflare's tool, on the packaged Worker with the user's settings. `main` is `conclave wrangler`.

/** @import { Settings } from "./settings.mjs" */
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { EXIT, reportFailures } from "../shared/command_line.mjs";
import { Failure } from "../shared/failure.mjs";
import { readJson, scratchFolder, writeJson } from "../shared/files.mjs";
import { copySite } from "../shared/package.mjs";
import { SETTINGS_FILE, readSettings, wranglerConfig } from "./settings.mjs";

/** Passes `words` to wrangler and returns its exit code. */
export function main(/** @type {string} */ program, /** @type {string[]} */ words) {
  return reportFailures(program, words, async () => {
    const wrangler = new Wrangler();
    const settings = readSettings();
    if (settings) wrangler.configure(settings);
    else console.error(`warning: this folder has no ${SETTINGS_FILE}, so wrangler knows no deployment`);
    return (await wrangler.run(words)).code;
  });
}

export class Wrangler {
  #script;
  #folder = scratchFolder();
  /** @type {string[]} */
  #configOption = [];

  /** Fails if this Node is too old for wrangler. */
  constructor() {
    const file = createRequire(import.meta.url).resolve("wrangler/package.json");
    const { bin, engines } = readJson(file);
    const oldest = engines.node.replace(">=", "");
    if (process.versions.node.localeCompare(oldest, "en", { numeric: true }) < 0) {
      throw new Failure(
        `Cloudflare's tool needs Node ${oldest} or later, and this is ${process.versions.node}; get one from https://nodejs.org`,
      );
    }
    this.#script = path.join(path.dirname(file), bin.wrangler);
  }

  /** Makes later commands work on this deployment. */
  configure(/** @type {Settings} */ settings) {
    const [site, config] = [path.join(this.#folder, "site"), path.join(this.#folder, "wrangler.json")];
    copySite(site);
    writeJson(config, wranglerConfig(settings, site));
    this.#configOption = [`--config=${config}`];
  }

  /**
   * Runs a command on the user's terminal, or collects its output if it is `quiet`. `records` is wrangler's report for programs.
   * @returns {Promise<{ code: number, stdout: string, stderr: string, records: { code?: number, targets?: string[] }[] }>}
   */
  async run(/** @type {string[]} */ words, { quiet = false } = {}) {
    const report = path.join(this.#folder, "report.jsonl");
    fs.writeFileSync(report, "");
    const child = spawn(process.execPath, [this.#script, ...words, ...this.#configOption], {
      stdio: quiet ? ["ignore", "pipe", "pipe"] : "inherit",
      env: { WRANGLER_SEND_METRICS: "false", ...process.env, WRANGLER_OUTPUT_FILE_PATH: report },
    });
    const output = { stdout: "", stderr: "" };
    child.stdout?.setEncoding("utf8").on("data", (text) => (output.stdout += text));
    child.stderr?.setEncoding("utf8").on("data", (text) => (output.stderr += text));
    // Outlive wrangler, so that the temporary files are removed. Some hold secrets.
    const stop = () => child.kill();
    process.on("SIGINT", stop).on("SIGTERM", stop);
    const [code] = await once(child, "close");
    process.off("SIGINT", stop).off("SIGTERM", stop);
    if (child.killed) throw new Failure("interrupted");
    const records = fs
      .readFileSync(report, "utf8")
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line));
    return { code: code ?? EXIT.failed, ...output, records };
  }
}
