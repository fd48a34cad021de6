// Runs the project's copy of wrangler, Cloudflare's command-line tool.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { stripVTControlCharacters } from "node:util";
import { EXIT } from "../shared/command_line.mjs";
import { Failure } from "../shared/failure.mjs";
import { createTempFolder, writeJson } from "../shared/files.mjs";

export class Wrangler {
  #script;
  #flags;
  #account;
  #folder = createTempFolder();

  /**
   * Creates a runner for the wrangler executable `script`. Every command is passed `flags` and targets the Cloudflare
   * `account`.
   * @param {string} script
   * @param {string[]} flags
   * @param {string} [account]
   */
  constructor(script, flags, account) {
    this.#script = script;
    this.#flags = flags;
    this.#account = account && { CLOUDFLARE_ACCOUNT_ID: account };
  }

  /**
   * Creates a runner for commands that name their Worker. It does not read the project's configuration, whose top-level
   * account would take precedence over that of the chosen environment.
   * @param {string} script @param {{ account_id?: string, compliance_region?: string }} settings
   */
  static forAccount(script, { account_id, compliance_region }) {
    const config = path.join(createTempFolder(), "wrangler.json");
    writeJson(config, { account_id, compliance_region });
    return new Wrangler(script, [`--config=${config}`]);
  }

  /**
   * Runs a wrangler command on the user's terminal, or captures its output if `quiet` is set. A quiet command reads
   * `input` from its standard input. `records` is wrangler's machine-readable output.
   * @returns {Promise<{
   *   code: number, stdout: string, stderr: string,
   *   records: { code?: number, message?: string, targets?: string[] }[],
   * }>}
   */
  async run(/** @type {string[]} */ args, { quiet = false, input = "" } = {}) {
    const report = path.join(this.#folder, "report.jsonl");
    fs.writeFileSync(report, "");
    const child = spawn(process.execPath, [this.#script, ...args, ...this.#flags], {
      stdio: quiet ? [input ? "pipe" : "ignore", "pipe", "pipe"] : "inherit",
      env: { WRANGLER_SEND_METRICS: "false", ...process.env, ...this.#account, WRANGLER_OUTPUT_FILE_PATH: report },
    });
    // Ignore a broken pipe, because the exit code reports that wrangler stopped before it read its input.
    child.stdin?.on("error", () => {}).end(input);
    const output = { stdout: "", stderr: "" };
    child.stdout?.setEncoding("utf8").on("data", (text) => (output.stdout += text));
    child.stderr?.setEncoding("utf8").on("data", (text) => (output.stderr += text));
    // On a signal, stop wrangler but keep running, so that the temporary files are removed. Some of them contain
    // secrets.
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
    // Remove the colours, because error messages quote this output.
    const [stdout, stderr] = [output.stdout, output.stderr].map(stripVTControlCharacters);
    return { code: code ?? EXIT.failed, stdout, stderr, records };
  }
}
