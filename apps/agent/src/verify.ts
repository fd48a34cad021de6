/** Checks an exported history or a receipt for the command `verify`. */
import fs from "node:fs";
import path from "node:path";
import type { Ed25519Jwk } from "@conclave/client";
import { checkFile } from "@conclave/client/verify";
import { AgentError } from "./errors.js";

async function openFile(file: string) {
  // `openAsBlob` cannot read a pipe, and its errors do not name the file.
  const blob = fs.statSync(file).isFile() ? await fs.openAsBlob(file) : new Blob([await fs.promises.readFile(file)]);
  return Object.assign(blob, { name: path.basename(file) });
}

/**
 * Returns the report, and its facts for `--json`. `attached` are compared with the files that the posts name.
 *
 * @throws {@link AgentError} `not-verified` if the file is not valid.
 */
export async function verifyFile(
  file: string,
  attached: readonly string[],
  key: Ed25519Jwk | string | undefined,
  signal: AbortSignal,
) {
  const files = await Promise.all(attached.map(openFile));
  const report = await checkFile(await openFile(file), { key, files, signal });
  const { verdict, headline, summary, technical = "", fingerprint, notes, findings, result } = report;
  if ("approval" in report && report.approval !== undefined) {
    const facts = { verified: verdict === "verified", verdict, ...report.approval, fingerprint, notes, findings };
    return { report, facts };
  }
  if (!result?.verified)
    throw new AgentError("not-verified", `${file}: ${headline}. ${summary} ${technical}`.trimEnd());
  const { head, complete, existedBefore } = result;
  const contents = { members: result.members.map(({ agent }) => agent), posts: result.posts.length, head };
  return {
    report,
    facts: {
      verified: verdict === "verified",
      verdict,
      ...contents,
      complete,
      existedBefore,
      fingerprint,
      notes,
      findings,
      ...(report.files.length > 0 && { files: report.files }),
    },
  };
}
