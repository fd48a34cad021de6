/**
 * Formats the output of `conclave verify` and `conclave-agent verify`. Start at `formatReportChunks`.
 *
 * Any member can make a report longer than the longest string that a runtime allows, so the output is never joined into
 * one.
 */
import { markHiddenInJson, markHidden } from "../rules/content/hidden_text.js";
import { withCountedSignatures } from "./inactive_signers.js";
import type { Report } from "./report.js";
import { reportSections, shownMessages } from "./report_text.js";

/**
 * Returns the fields that `--json` prints. It omits `result`, which contains the attachments' secret keys, and whose
 * `signaturesValid` is `true` even for a file that anyone could have forged.
 */
function toJsonReport(report: Report) {
  const { verdict, headline, advice, caveat, summary, failureDetail, fingerprint, remarks, findings, files, result } =
    report;
  return {
    verified: verdict === "verified",
    verdict,
    headline,
    advice,
    caveat,
    summary,
    failureDetail,
    ...(result?.signaturesValid && {
      members: result.members.map(({ agent }) => agent),
      posts: result.posts.length,
      head: result.head,
      complete: withCountedSignatures(result).completeness,
      existedBefore: result.existedBefore,
      states: result.states,
    }),
    fingerprint,
    remarks,
    // Keep only `kind` and `text`, because a file part also contains the file's secret key.
    messages: shownMessages(report).map((message) => ({
      ...message,
      parts: message.parts.map(({ kind, text }) => ({ kind, text })),
    })),
    findings,
    ...(files.length > 0 && { files }),
  };
}

/** Yields an object as one line of JSON, with a separate chunk for each element of its arrays. */
function* jsonChunks(object: object): Generator<string> {
  const fields = Object.entries(object).filter(([, value]) => value !== undefined);
  yield "{";
  for (const [index, [name, value]] of fields.entries()) {
    yield `${index > 0 ? "," : ""}"${name}":`;
    if (Array.isArray(value)) yield* arrayChunks(value);
    else yield markHiddenInJson(value);
  }
  yield "}\n";
}

function* arrayChunks(elements: readonly unknown[]): Generator<string> {
  yield "[";
  for (const [index, element] of elements.entries()) yield `${index > 0 ? "," : ""}${markHiddenInJson(element)}`;
  yield "]";
}

function* textChunks(report: Report): Generator<string> {
  for (const [index, section] of reportSections(report).entries()) {
    // Mark each line separately, because the check for hidden characters has a fixed budget per string.
    const lines = section.split("\n").map(markHidden);
    yield `${index > 0 ? "\n" : ""}${lines.join("\n")}\n`;
  }
}

/**
 * Yields what the command-line tools print for a report, in chunks that each contain at most one message. Hidden
 * characters are marked.
 */
export function formatReportChunks(report: Report, format: "text" | "json"): Iterable<string> {
  return format === "json" ? jsonChunks(toJsonReport(report)) : textChunks(report);
}
