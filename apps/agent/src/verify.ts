/** The command `verify`, which checks an export or a receipt. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import type { Ed25519Jwk } from "@conclave/client";
import {
  checkFile,
  EXIT_BY_VERDICT,
  exitStatusOf,
  type ExpectedApproval,
  reportText,
  verifyApproval,
} from "@conclave/approvals/verify";
import { isKeyText } from "@conclave/client/verify";
import type { Command } from "commander";
import { once, parseObject } from "./arguments.js";
import type { Context } from "./context.js";
import { AgentError } from "./errors.js";

async function openFile(file: string) {
  // `openAsBlob` cannot read a pipe, and its errors do not name the file.
  const blob = fs.statSync(file).isFile() ? await fs.openAsBlob(file) : new Blob([await fs.promises.readFile(file)]);
  return Object.assign(blob, { name: path.basename(file) });
}

/**
 * Returns the report, its facts for `--json`, and the exit status. `attached` are compared with the files that the posts name.
 *
 * @throws {@link AgentError} `not-verified` if the file is not valid. With `expect`, also the errors of `verifyApproval`.
 */
async function verifyFile(
  file: string,
  attached: readonly string[],
  key: Ed25519Jwk | string | undefined,
  expect: ExpectedApproval | undefined,
  signal: AbortSignal,
) {
  const files = await Promise.all(attached.map(openFile));
  const blob = await openFile(file);
  if (expect !== undefined) {
    if (key === undefined) throw new AgentError("usage", "--expect needs the Registry's key: give --key or --name");
    await verifyApproval(blob, { registryKey: key, expect: { ...expect, ...(files.length > 0 && { files }) }, signal });
  }
  const report = await checkFile(blob, { key, files, signal });
  const { verdict, headline, summary, technical = "", fingerprint, remarks, findings, result } = report;
  if ("approval" in report && report.approval !== undefined) {
    const facts = { verified: verdict === "verified", verdict, ...report.approval, fingerprint, remarks, findings };
    // An edit passes an expectation only if that names the outcome `edited`.
    return { report, facts, exit: expect === undefined ? exitStatusOf(report) : EXIT_BY_VERDICT[verdict] };
  }
  if (!result?.verified)
    throw new AgentError("not-verified", `${file}: ${headline}. ${summary} ${technical}`.trimEnd());
  const { head, complete, existedBefore, states } = result;
  const contents = { members: result.members.map(({ agent }) => agent), posts: result.posts.length, head };
  return {
    report,
    exit: EXIT_BY_VERDICT[verdict],
    facts: {
      verified: verdict === "verified",
      verdict,
      ...contents,
      complete,
      existedBefore,
      states,
      fingerprint,
      remarks,
      findings,
      ...(report.files.length > 0 && { files: report.files }),
    },
  };
}

export function addVerify(program: Command, { signal, options, print, withAgent }: Context): void {
  program
    .command("verify <file> [attached...]")
    .description("check every signature of an export or a receipt, compare its attached files, and say what it proves")
    .option("--key <key>", "the output of registry-key, or a file with it; by default the key that this agent trusts")
    .option(
      "--expect <json>",
      "fail unless a receipt has these asker, to (both needed), need, key, text, input, outcome",
      once,
    )
    .action((file: string, attached: string[], given: { key?: string; expect?: string }) => {
      // `verifyApproval` checks its fields.
      const expect = parseObject("--expect", given.expect) as ExpectedApproval | undefined;
      const check = async (key?: Ed25519Jwk | string): Promise<void> => {
        const { report, facts, exit } = await verifyFile(file, attached, key, expect, signal);
        process.exitCode = exit;
        await print(facts, reportText(report));
      };
      if (given.key !== undefined) return check(isKeyText(given.key) ? given.key : fs.readFileSync(given.key, "utf8"));
      if (!options().name) return check(options().registryKey);
      return withAgent(async (endpoint) => check(await endpoint.registryKey()))();
    });
}
