// `conclave verify`: checks an exported history, and reports it in the same words as the site's page.

import fs from "node:fs";
import { checkExport, reportText } from "@conclave/client/report";
import { VerifyError } from "@conclave/client/verify";
import { EXIT, defineCommand } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";

/** Anybody can make an intact file with a key of their own, so a script must not take that for success. */
const EXIT_BY_VERDICT = { verified: EXIT.done, failed: EXIT.failed, intact: 4 };

export const main = defineCommand({
  about: "Checks an exported history. It needs no network.",
  argument: "FILE",
  options: {
    key: { type: "string", usage: "--key KEY", help: "The server's fingerprint, or a file with its key. Get it from a source you trust" },
    json: { type: "boolean", usage: "--json", help: "Print the report or the error as JSON" },
  },
  details: "Exits with 0 if the file is verified, 1 if it is not, and 4 if it is intact but no --key was given.",
}, async (options, file) => {
  if (!fs.existsSync(file) || !fs.statSync(file).isFile()) throw new Failure(`there is no file ${file}`);
  const key = options.key !== undefined && fs.existsSync(options.key) ? fs.readFileSync(options.key, "utf8") : options.key;
  const report = await checkExport(await fs.openAsBlob(file), { key }).catch((error) => {
    throw error instanceof VerifyError ? new UsageFailure(error.message) : error;
  });
  console.log(options.json ? JSON.stringify(report, null, 2) : reportText(report));
  return EXIT_BY_VERDICT[report.verdict];
});
