// `conclave verify`: checks an exported history, and prints a report with the same wording as the site's verification
// page.

import fs from "node:fs";
import path from "node:path";
import { pipeline } from "node:stream/promises";
import { checkExport, ConclaveError, EXIT_BY_VERDICT, looksLikeKey, formatReportChunks } from "#client/verify";
import { asksForHelp, defineCommand, EXIT } from "../shared/command_line.mjs";
import { Failure, errorMessage, UsageFailure } from "../shared/failure.mjs";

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
  async (options, file, attached) => {
    // If `--key` looks like a key or fingerprint, never treat it as a file name, because a forger could send a file
    // with that name that contains a different key.
    const key = options.key === undefined || looksLikeKey(options.key) ? options.key : readKey(options.key);
    const [evidence, ...files] = await Promise.all([file, ...attached].map(openFile));
    const report = await checkExport(evidence, { key, files }).catch(asFailure);
    await pipeline(formatReportChunks(report, options.json ? "json" : "text"), process.stdout);
    return EXIT_BY_VERDICT[report.verdict];
  },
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
    `the file was not checked: ${error instanceof ConclaveError ? error.message : errorMessage(error)}`,
  );
}

/** Opens a file as a blob with a `name` property, which the report uses as its label. */
async function openFile(/** @type {string} */ file) {
  if (!fs.existsSync(file)) throw new Failure(`file not found: ${file}`);
  if (!fs.statSync(file).isFile()) throw new Failure(`not a regular file: ${file}`);
  return Object.assign(await fs.openAsBlob(file), { name: path.basename(file) });
}

function readKey(/** @type {string} */ file) {
  if (!fs.existsSync(file))
    throw new UsageFailure("--key must be a 32-character fingerprint, a key, or the path of an existing file");
  return fs.readFileSync(file, "utf8");
}
