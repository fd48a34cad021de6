// `conclave verify`: checks an exported history or a receipt, and reports it in the same words as the site's page.

import fs from "node:fs";
import path from "node:path";
import { checkFile, EXIT_BY_VERDICT, isKeyText, markedJson, reportText, ConclaveError } from "@conclave/client/verify";
import { defineCommand } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";

export const main = defineCommand(
  {
    about: "Checks an exported history or a receipt, and compares files with those that it names. It needs no network.",
    argument: "FILE",
    more: "[ATTACHED_FILE...]",
    options: {
      key: {
        type: "string",
        usage: "--key KEY",
        help: "The server's fingerprint, or a file with its key. Get it from a source you trust",
      },
      json: { type: "boolean", usage: "--json", help: "Print the report or the error as JSON" },
    },
    details:
      "Exits with 0 if the report has no warning, 1 if the file is not valid, 4 if no --key was given, and 5 if the report warns.\nThe receipt of a rejection also gives 0: read the first line, or `approval` in the JSON.",
  },
  async (options, file, attached) => {
    const [evidence, ...files] = await Promise.all([file, ...attached].map(openFile));
    // A fingerprint is never a file name: a forger could send a file of that name, with another key inside.
    const key = options.key === undefined || isKeyText(options.key) ? options.key : readKey(options.key);
    const report = await checkFile(evidence, { key, files }).catch((error) => {
      throw error instanceof ConclaveError && error.code === "invalid-options"
        ? new UsageFailure(error.message)
        : error;
    });
    console.log(options.json ? markedJson(report, 2) : reportText(report));
    return EXIT_BY_VERDICT[report.verdict];
  },
);

async function openFile(/** @type {string} */ file) {
  if (!fs.existsSync(file) || !fs.statSync(file).isFile()) throw new Failure(`there is no file ${file}`);
  return Object.assign(await fs.openAsBlob(file), { name: path.basename(file) });
}

function readKey(/** @type {string} */ file) {
  if (!fs.existsSync(file))
    throw new UsageFailure("--key is neither a fingerprint of 32 characters, nor a key, nor a file");
  return fs.readFileSync(file, "utf8");
}
