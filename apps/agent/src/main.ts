#!/usr/bin/env node
/** The entry point of `conclave-agent`: handles signals and errors. The commands are in `commands.ts`. */
import { setMaxListeners } from "node:events";
import process from "node:process";
import { markHidden, markHiddenInJson } from "@conclave/client";
import { CommanderError } from "commander";
import { findCommandName } from "./arguments.js";
import { createProgram } from "./commands.js";
import { EXIT } from "./command_context.js";
import { AgentError, describeRedacted, toErrorReport } from "./errors.js";
import { checkArguments } from "./strict_input_parsing.js";
import { escapeIdArgument } from "./id_argument.js";

// Lift the listener limit, because every waiting conversation listens to the same abort signal.
setMaxListeners(0);
// Ignore the error event: if the pipe is closed, the failing write reports it.
process.stdout.on("error", () => undefined);
// Expected: EPIPE if the log's reader has gone away. The command keeps running.
process.stderr.on("error", () => undefined);

const stop = new AbortController();
// The first signal closes the agent gracefully. A second one terminates the process immediately.
for (const name of ["SIGHUP", "SIGINT", "SIGTERM"]) process.once(name, () => stop.abort());

const args = process.argv.slice(2);
const program = createProgram(stop.signal);
const isVerify = findCommandName(program, args) === "verify";
// Node itself exits with 1 after an uncaught exception, which would mean that the file is invalid.
if (isVerify) process.on("uncaughtException", (error) => process.exit(reportFailure(error)));

try {
  checkArguments(args);
  await program.parseAsync(escapeIdArgument(program, args), { from: "user" });
} catch (thrown) {
  process.exitCode = reportFailure(thrown);
}

function reportFailure(thrown: unknown): number {
  if (stop.signal.aborted) return EXIT.interrupted;
  const isUsage = thrown instanceof CommanderError;
  // Commander has already printed the help or the version. For `verify`, status 0 means "verified", so it must not
  // result from an attachment that is named `-h`.
  if (isUsage && (thrown.exitCode === 0 || thrown.code === "commander.help"))
    return isVerify && args.length > 2 ? EXIT.verifyFailure : thrown.exitCode;
  const error = toErrorReport(
    isUsage ? new AgentError("usage", describeRedacted(thrown).replace(/^error: /, "")) : thrown,
  );
  // Indent continuation lines, so that a file name in the message cannot pose as a line of the command's output.
  const text = `conclave-agent: ${error.message.replaceAll("\n", "\n    ")} (${error.code})`;
  console.error(process.argv.includes("--json") ? markHiddenInJson({ error }) : markHidden(text));
  if (isVerify) return EXIT.verifyFailure;
  return error.code === "timeout" ? EXIT.timeout : EXIT.failure;
}
