// `conclave verify`: checks an exported history, a receipt or a folder of receipts, and reports in the same words as the site's page.

import fs from "node:fs";
import { checkFile, exitStatusOf, reportText } from "#approvals/verify";
import { isKeyText, markedJson, ConclaveError } from "#client/verify";
import { defineCommand } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";
import { checkFolder, folderExit, folderText, openBlob } from "./folder.mjs";

export const main = defineCommand(
  {
    about: "Checks an exported history, a receipt, or all receipts in a folder. It needs no network.",
    argument: "FILE|FOLDER",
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
      "Exits with 0 if the report has no warning, 1 if a file is not valid or is the wrong one, 4 if no --key was given,\n5 if the report warns, 6 for a request that was not approved, and 7 for one that was approved with an edit.\nA folder gets one row for each receipt. It gives 1 also for two outcomes under one key, and never 6 or 7.",
  },
  async (options, file, attached) => {
    // A fingerprint is never a file name: a forger could send a file of that name, with another key inside.
    const key = options.key === undefined || isKeyText(options.key) ? options.key : readKey(options.key);
    if (fs.existsSync(file) && fs.statSync(file).isDirectory()) {
      if (attached.length > 0) throw new UsageFailure("put the attached files into the folder");
      const folder = await checkFolder(file, key).catch(asUsage);
      console.log(options.json ? markedJson(folder, 2) : folderText(folder));
      return folderExit(folder);
    }
    const [evidence, ...files] = await Promise.all([file, ...attached].map(openFile));
    const report = await checkFile(evidence, { key, files }).catch(asUsage);
    console.log(options.json ? markedJson(report, 2) : reportText(report));
    return exitStatusOf(report);
  },
);

/** @param {unknown} error @returns {never} */
function asUsage(error) {
  throw error instanceof ConclaveError && error.code === "invalid-options" ? new UsageFailure(error.message) : error;
}

async function openFile(/** @type {string} */ file) {
  if (!fs.existsSync(file) || !fs.statSync(file).isFile()) throw new Failure(`there is no file ${file}`);
  return openBlob(file);
}

function readKey(/** @type {string} */ file) {
  if (!fs.existsSync(file))
    throw new UsageFailure("--key is neither a fingerprint of 32 characters, nor a key, nor a file");
  return fs.readFileSync(file, "utf8");
}
