/** Formats a report for a terminal, where only the layout can tell the report's own words from those that it quotes. */
import { numbersText, shortlist } from "./doubts.js";
import type { ReportedMessage } from "./messages.js";
import type { Report } from "./report.js";

/** Every line that a member wrote begins with a bar, so that it cannot pose as a line of the report. */
const framed = (text: string): string[] => text.split(/\r?\n/).map((line) => `| ${line}`);

function messageText({
  number,
  author,
  isRetired,
  written,
  repliesTo,
  parts,
  marks,
  signers,
}: ReportedMessage): string {
  return [
    `Message ${number}, from ${author}:`,
    ...parts.flatMap(({ text }) => framed(text)),
    ...(repliesTo === undefined ? [] : [`${repliesTo.title}:`, ...framed(repliesTo.text)]),
    ...marks.map(({ text }) => text),
    ...(isRetired ? ["Its author was retired or suspended when the server dated this file."] : []),
    [written, signers].filter(Boolean).join(" "),
  ].join("\n  ");
}

/** Formats a report for a terminal. Of the posts, it has only about ten with a mark, the gravest first. Hidden characters are marked. */
export function reportText(report: Report): string {
  const { headline, summary, technical, remarks, findings, limits, fingerprint } = report;
  const { listed, omitted } = shortlist(report.verdict === "failed" ? [] : report.messages);
  return [
    [headline, summary, ...remarks, technical].filter(Boolean).join("\n"),
    ...listed.map(messageText),
    ...(omitted.length === 0 ? [] : [`Also marked, and not shown here: ${numbersText(omitted)}.`]),
    ...findings.map(({ question, answer, details }) => [`${question} ${answer}.`, ...details].join("\n  ")),
    ...(fingerprint === undefined ? [] : [`Server fingerprint: ${fingerprint}`]),
    ...(limits.length === 0 ? [] : [["Not proven:", ...limits].join("\n  - ")]),
  ].join("\n\n");
}
