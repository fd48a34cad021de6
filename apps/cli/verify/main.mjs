// `conclave verify`: checks an exported history, and reports it in the same words as the site's page.

import fs from "node:fs";
import { checkExport, isKeyText, reportText } from "@conclave/client/report";
import { VerifyError } from "@conclave/client/verify";
import { EXIT, defineCommand } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";

/** Anybody can make an intact file with a key of their own, so a script must not take that for success. */
const EXIT_BY_VERDICT = { verified: EXIT.done, failed: EXIT.failed, intact: 4 };

/** Anybody can remove the last posts of a file together with its ending. */
const EXIT_WITHOUT_ENDING = 5;

export const main = defineCommand(
  {
    about: "Checks an exported history. It needs no network.",
    argument: "FILE",
    options: {
      key: {
        type: "string",
        usage: "--key KEY",
        help: "The server's fingerprint, or a file with its key. Get it from a source you trust",
      },
      "allow-bare": {
        type: "boolean",
        usage: "--allow-bare",
        help: "Accept a file without a signed ending",
      },
      json: { type: "boolean", usage: "--json", help: "Print the report or the error as JSON" },
    },
    details:
      "Exits with 0 if the file is verified, 1 if it is not, 4 if it is intact but no --key was given, and 5 if it has no signed ending.",
  },
  async (options, file) => {
    if (!fs.existsSync(file) || !fs.statSync(file).isFile()) throw new Failure(`there is no file ${file}`);
    // A fingerprint is never a file name: a forger could send a file of that name, with another key inside.
    const key = options.key === undefined || isKeyText(options.key) ? options.key : readKey(options.key);
    const report = await checkExport(await fs.openAsBlob(file), { key }).catch((error) => {
      throw error instanceof VerifyError ? new UsageFailure(error.message) : error;
    });
    console.log(options.json ? JSON.stringify(report, null, 2) : reportText(report));
    const isBare = report.verdict === "verified" && report.result?.verified && report.result.complete.length === 0;
    return isBare && !options["allow-bare"] ? EXIT_WITHOUT_ENDING : EXIT_BY_VERDICT[report.verdict];
  },
);

function readKey(/** @type {string} */ file) {
  if (!fs.existsSync(file))
    throw new UsageFailure("--key is neither a fingerprint of 32 characters, nor a key, nor a file");
  return fs.readFileSync(file, "utf8");
}
