/** Formats a report for a terminal, where only the layout distinguishes the report's own words from quoted text. */
import type { ReportedMessage } from "./report_messages.js";
import type { Report } from "./report.js";

/** Splits a member's text into lines and prefixes each with a bar, so that it cannot pose as a line of the report. */
const quoteLines = (text: string): string[] => text.split(/\r?\n/).map((line) => `| ${collapseWhitespace(line)}`);

/**
 * Replaces each long run of whitespace with a count. A terminal would otherwise wrap the padded text onto a new line,
 * without the bar that marks it as quoted.
 */
function collapseWhitespace(line: string): string {
  return line.replaceAll("\t", "    ").replace(/\s{13,}/g, ({ length }) => `⟨${length} spaces⟩`);
}

function messageText({
  number,
  author,
  claimedTime,
  provenTime,
  repliesTo,
  parts,
  marks,
  signers,
}: ReportedMessage): string {
  return [
    `Message ${number}, from ${author}:`,
    ...parts.flatMap(({ text }) => quoteLines(text)),
    ...(repliesTo === undefined ? [] : [`${repliesTo.title}:`, ...quoteLines(repliesTo.text)]),
    ...marks.map(({ isWarning, text }) => `${isWarning ? "Warning" : "Note"}: ${text}`),
    ...parts
      .flatMap((part) => (part.kind === "file" ? part.file.sha256 : []))
      .map((sha256, index) => `File ${index + 1}, SHA-256 ${sha256}`),
    [claimedTime, provenTime, signers].filter(Boolean).join(" "),
  ].join("\n  ");
}

/** Returns the messages that a terminal shows, which are none if the check failed. */
export const shownMessages = ({ verdict, messages }: Report): readonly ReportedMessage[] =>
  verdict === "failed" ? [] : messages;

/** Returns the paragraphs of {@link formatReport}. Each message is one paragraph. */
export function reportSections(report: Report): string[] {
  const { verdict, headline, advice, caveat, summary, failureDetail, remarks, findings, limits, fingerprint } = report;
  const box = [headline, ...advice].join("\n");
  return [
    box,
    [caveat, summary, ...remarks, failureDetail].filter(Boolean).join("\n"),
    ...shownMessages(report).map(messageText),
    ...findings.map(({ question, answer, details }) => [`${question} ${answer}.`, ...details].join("\n  ")),
    ...(fingerprint === undefined ? [] : [`Server fingerprint: ${fingerprint}`]),
    ...(limits.length === 0 ? [] : [["Not proven:", ...limits].join("\n  - ")]),
    ...(verdict === "failed" ? [] : [`Verdict: ${verdict}\n${box}`]),
  ];
}

/**
 * Formats a report for a terminal, including every message of a valid file and its notes. Hidden characters are marked.
 *
 * The verdict comes first, and is repeated at the end because a long report scrolls it out of view.
 *
 * @throws RangeError if the text exceeds the runtime's maximum string length, which is about 500 million characters in
 *   Node.
 */
export function formatReport(report: Report): string {
  return reportSections(report).join("\n\n");
}
