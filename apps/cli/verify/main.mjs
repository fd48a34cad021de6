// `conclave verify`: checks an exported history, and prints a report with the same wording as the site's verification
// page.

import { pipeline } from "node:stream/promises";
import { ConclaveError, runVerifyCommand } from "#client/verify";
import { asksForHelp, defineCommand, EXIT, singleLineMessage } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";

const command = defineCommand(
  {
    about: "Checks an exported conversation. Works offline.",
    argument: "FILE",
    more: "[ATTACHED_FILE...]",
    options: {
      key: {
        type: "string",
        usage: "--key KEY",
        help: "The server's fingerprint, or a file containing its key. Get it from a source you trust",
      },
      json: { type: "boolean", usage: "--json", help: "Print the report or the error as JSON" },
    },
    details:
      "Exits with 0 if the file is genuine and complete, 6 if it is an excerpt, such as a receipt, or a member has not\nconfirmed where it ends, 5 if the report has warnings, 4 if no --key was given, and 1 if the export is invalid or\nuncheckable, or an attached file does not match.\nAny other status, such as 7, means that the command failed, and says nothing about the file.\nNotes on messages do not affect the exit status, so read the messages that matter to you.",
  },
  (options, file, attached) =>
    runVerifyCommand({
      args: process.argv.slice(2),
      file,
      attached,
      key: options.key,
      format: options.json ? "json" : "text",
      print: (chunks) => pipeline(chunks, process.stdout),
    }).catch(asFailure),
);

/**
 * Runs the command. Status 0 means "verified", so it must not result from an attachment that is named `-h`.
 * @type {typeof command}
 */
export async function main(program, args, failureStatus) {
  const status = await command(program, args, failureStatus);
  return asksForHelp(args) && args.length > 1 ? EXIT.usage : status;
}

/** @param {unknown} error @returns {never} */
function asFailure(error) {
  if (error instanceof ConclaveError && error.code === "invalid-options") throw new UsageFailure(error.message);
  throw new Failure(
    `the file was not checked: ${error instanceof ConclaveError ? error.message : singleLineMessage(error)}`,
  );
}
