/** Formats a report for a terminal, where only the layout can tell the report's own words from those that it quotes. */
import type { ReportedMessage } from "./messages.js";
import type { Report } from "./report.js";

/** How many marked messages {@link reportText} shows. */
const MESSAGES_SHOWN_MAX = 10;

/** Every line that a member wrote begins with a bar, so that it cannot pose as a line of the report. */
const framed = (text: string): string[] => text.split(/\r?\n/).map((line) => `| ${line}`);

function messageText({ number, author, repliesTo, parts, marks }: ReportedMessage): string {
  return [
    `Message ${number}, from ${author}:`,
    ...parts.flatMap(({ text }) => framed(text)),
    ...(repliesTo === undefined ? [] : [`${repliesTo.title}:`, ...framed(repliesTo.text)]),
    ...marks.map(({ text }) => text),
  ].join("\n  ");
}

/** Formats a report for a terminal. Of the posts, it has only the first ten with a mark. Hidden characters are marked. */
export function reportText(report: Report): string {
  const { headline, summary, technical, remarks, findings, limits, fingerprint } = report;
  const marked = report.verdict === "failed" ? [] : report.messages.filter(({ marks }) => marks.length > 0);
  return [
    [headline, summary, ...remarks, technical].filter(Boolean).join("\n"),
    ...marked.slice(0, MESSAGES_SHOWN_MAX).map(messageText),
    ...findings.map(({ question, answer, details }) => [`${question} ${answer}.`, ...details].join("\n  ")),
    ...(fingerprint === undefined ? [] : [`Server fingerprint: ${fingerprint}`]),
    ...(limits.length === 0 ? [] : [["Not proven:", ...limits].join("\n  - ")]),
  ].join("\n\n");
}
