/** Renders the sections between a report's messages and its appendix: the summary, and how to check the file. */
import type { Finding } from "../finding_types.js";
import type { Report } from "../report.js";
import { withoutTimeZone } from "../short_times.js";
import { element } from "./dom.js";
import { findingTone } from "./verdict.js";

/** The steps name no site and no fingerprint, because a forger could print their own. */
const CHECKING_STEPS = [
  "Ask for the signed file (.jsonl or .jsonl.zip). A printout has no signatures, so it proves nothing by itself.",
  "Open the file on the Conclave verify page of a site that you trust. You need no account, and nothing is uploaded.",
  "Enter the server's fingerprint. Get it from the server's operator, never from this report or its sender.",
];

/**
 * Returns the findings that have a warning or a note. Those about the server, an unconfirmed end or an excerpt are
 * omitted, because the verdict box already covers them.
 */
const findingsWithConcerns = ({ findings }: Report): Finding[] =>
  findings.filter(
    (finding) =>
      finding.topic !== "server" &&
      finding.support !== "full" &&
      findingTone(finding) !== "open" &&
      finding.concerns.some((concern) => concern !== "left-out"),
  );

/**
 * Renders a short list of warnings and notes, and the report's remarks. `notes` are additional paragraphs about a
 * compared file. Omit `report` if its verdict is not shown.
 */
export function summaryView(report: Report | undefined, notes: readonly string[] = []): HTMLElement | undefined {
  const warnings = (report === undefined ? [] : findingsWithConcerns(report)).map((finding) =>
    element(
      "li",
      { "data-tone": findingTone(finding) },
      `${finding.question} `,
      element("strong", {}, `${withoutTimeZone(finding.answer)}.`),
    ),
  );
  const contents = [
    warnings.length > 0 && element("ul", { "data-testid": "warnings" }, ...warnings),
    ...notes.map((note) => element("p", {}, withoutTimeZone(note))),
    ...(report?.remarks ?? []).map((remark) => element("p", { class: "report-quiet" }, remark)),
  ];
  if (!contents.some(Boolean)) return undefined;
  const attributes = { class: "report-summary", tabindex: "-1", "data-testid": "summary" };
  return element("section", attributes, element("h2", {}, "Keep in mind"), ...contents);
}

/** Renders the instructions for the reader of a printout, who has not checked the file. */
export function checkingStepsView(): HTMLElement {
  return element(
    "section",
    { class: "report-steps" },
    element("h2", {}, "How to check this report"),
    element("ol", {}, ...CHECKING_STEPS.map((step) => element("li", {}, step))),
  );
}
