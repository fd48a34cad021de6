/** The `verify` command, which checks an exported history. */
import process from "node:process";
import type { Ed25519Jwk } from "@conclave/client";
import { runVerifyCommand } from "@conclave/client/verify";
import type { Command } from "commander";
import type { CommandContext } from "./command_context.js";
import { printChunks } from "./output.js";

export function addVerifyCommand(program: Command, context: CommandContext): void {
  const { signal } = context;
  program
    .command("verify <file> [attached...]")
    .description("verify an export's signatures and attached files, and report what it proves")
    .option(
      "--key <key>",
      "the server's fingerprint or key, or a file containing it; defaults to the key that this agent trusts",
    )
    .action(async (file: string, attached: string[], { key }: { key?: string }) => {
      process.exitCode = await runVerifyCommand({
        args: process.argv.slice(2),
        file,
        attached,
        key,
        defaultKey: () => trustedKey(context),
        format: program.opts()["json"] ? "json" : "text",
        print: (chunks) => printChunks(chunks, signal),
        signal,
      });
    });
}

/** Returns the Registry key that the agent trusts or, if no agent is named, the value of `--registry-key`. */
async function trustedKey({ options, withAgent }: CommandContext): Promise<Ed25519Jwk | string | undefined> {
  return options().name ? withAgent((endpoint) => endpoint.registryKey())() : options().registryKey;
}
