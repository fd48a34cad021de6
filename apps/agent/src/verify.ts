/** The `verify` command, which checks an exported history. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import type { Ed25519Jwk } from "@conclave/client";
import { checkExport, EXIT_BY_VERDICT, isKeyText, type Report, reportText } from "@conclave/client/verify";
import type { Command } from "commander";
import type { Context } from "./context.js";
import { AgentError } from "./errors.js";
import { printLines } from "./output.js";

async function openFile(file: string) {
  // Call `statSync` first, because `openAsBlob` cannot read a pipe and its errors omit the file name.
  const blob = fs.statSync(file).isFile() ? await fs.openAsBlob(file) : new Blob([await fs.promises.readFile(file)]);
  return Object.assign(blob, { name: path.basename(file) });
}

/**
 * Converts a verification report into the object that `--json` prints.
 *
 * @throws {@link AgentError} `not-verified` if the file is invalid.
 */
function factsOf(file: string, report: Report) {
  const {
    verdict,
    headline,
    advice,
    caveat,
    summary,
    technical = "",
    fingerprint,
    remarks,
    findings,
    files,
    messages,
    result,
  } = report;
  if (!result?.verified)
    throw new AgentError("not-verified", `${file}: ${headline}. ${summary} ${advice.join(" ")} ${technical}`.trimEnd());
  const { members, posts, head, complete, existedBefore, states } = result;
  return {
    verified: verdict === "verified",
    verdict,
    headline,
    advice,
    caveat,
    summary,
    members: members.map(({ agent }) => agent),
    posts: posts.length,
    head,
    complete,
    existedBefore,
    states,
    fingerprint,
    remarks,
    // Keep only `kind` and `text`, because a file part also contains the file's secret key, which no model or log
    // needs.
    messages: messages.map((message) => ({
      ...message,
      parts: message.parts.map(({ kind, text }) => ({ kind, text })),
    })),
    findings,
    ...(files.length > 0 && { files }),
  };
}

export function addVerify(program: Command, { signal, options, print, withAgent }: Context): void {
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
        process.exitCode = EXIT_BY_VERDICT[report.verdict];
        const facts = factsOf(file, report);
        // Print line by line, because the check for hidden characters has a fixed budget per string.
        await (program.opts()["json"] ? print(facts) : printLines(reportText(report).split("\n")));
      };
      if (given.key !== undefined) return check(isKeyText(given.key) ? given.key : fs.readFileSync(given.key, "utf8"));
      if (!options().name) return check(options().registryKey);
      return withAgent(async (endpoint) => check(await endpoint.registryKey()))();
    });
}
