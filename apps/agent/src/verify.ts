/** The `verify` command, which checks an exported history. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import type { Ed25519Jwk } from "@conclave/client";
import { checkExport, EXIT_BY_VERDICT, looksLikeKey, formatReportChunks } from "@conclave/client/verify";
import type { Command } from "commander";
import type { CommandContext } from "./command_context.js";
import { printChunks } from "./output.js";

async function openFile(file: string) {
  // Call `statSync` first, because `openAsBlob` cannot read a pipe and its errors omit the file name.
  const blob = fs.statSync(file).isFile() ? await fs.openAsBlob(file) : new Blob([await fs.promises.readFile(file)]);
  return Object.assign(blob, { name: path.basename(file) });
}

export function addVerifyCommand(program: Command, { signal, options, withAgent }: CommandContext): void {
  program
    .command("verify <file> [attached...]")
    .description("verify an export's signatures and attached files, and report what it proves")
    .option(
      "--key <key>",
      "the server's fingerprint or key, or a file containing it; defaults to the key that this agent trusts",
    )
    .action((file: string, attached: string[], given: { key?: string }) => {
      const check = async (key?: Ed25519Jwk | string): Promise<void> => {
        const files = await Promise.all(attached.map(openFile));
        const report = await checkExport(await openFile(file), { key, files, signal });
        await printChunks(formatReportChunks(report, program.opts()["json"] ? "json" : "text"), signal);
        process.exitCode = EXIT_BY_VERDICT[report.verdict];
      };
      if (given.key !== undefined)
        return check(looksLikeKey(given.key) ? given.key : fs.readFileSync(given.key, "utf8"));
      if (!options().name) return check(options().registryKey);
      return withAgent(async (endpoint) => check(await endpoint.registryKey()))();
    });
}
