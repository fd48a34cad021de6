/**
 * Decides whether a program can act on a post, for example by charging a card. A post's marks are not enough, because
 * the timestamp and the server's key concern the whole file. Nothing here performs I/O.
 */
import { findingConcerns } from "./concern_ranking.js";
import type { Concern } from "./finding_types.js";
import type { Report } from "./report.js";
import { severityOf } from "./severity.js";

/** A reason not to rely on a post or a file. `failed` means that the file is invalid, or lacks the post. */
export type Objection = Concern | "failed";

/**
 * Returns the reasons not to rely on the post at `index`, counted from the file's first post. There are none if the
 * file was checked with a trusted key, it has a timestamp, and the post has no warning.
 */
export function postObjections({ verdict, result, messages }: Report, index: number): Objection[] {
  const message = messages[index];
  if (!result?.signaturesValid || message === undefined) return ["failed"];
  const objections: Objection[] = message.marks.filter(({ isWarning }) => isWarning).map(({ kind }) => kind);
  if (result.existedBefore === undefined) objections.unshift("undated");
  if (verdict === "key-unchecked") objections.unshift("unchecked-server");
  return objections;
}

/** Returns the kinds of warning anywhere in a file, each once. Notes and an unconfirmed ending are not warnings. */
export function fileWarnings({ verdict, findings }: Report): Objection[] {
  if (verdict === "failed") return ["failed"];
  return [...new Set(findings.flatMap(findingConcerns))].filter((concern) => severityOf([concern]) === "warning");
}
