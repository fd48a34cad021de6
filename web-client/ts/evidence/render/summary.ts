/** Renders the sections below a report's messages: the summary, the findings, the limits and the hashes. */
import { formatTime } from "../../rules/content/text.js";
import type { Finding } from "../finding_types.js";
import type { Report } from "../report.js";
import { type Child, element } from "./dom.js";
import { findingTone, isServerChecked, SIGNS } from "./verdict.js";

const CONDITION = "These answers apply only if the file comes from the right server.";

const KEEP_THE_FILE =
  "Keep the original file. A printout does not contain the signatures, so it cannot be checked again.";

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
 * Renders a short list of warnings and notes, the tables of `signers`, and the report's summary and remarks. `notes`
 * are additional paragraphs about a compared file. Omit `report` if its verdict is not shown.
 */
export function summaryView(
  report: Report | undefined,
  signers: readonly Child[],
  notes: readonly string[] = [],
): HTMLElement | undefined {
  const warnings = (report === undefined ? [] : findingsWithConcerns(report)).map((finding) =>
    element(
      "li",
      { "data-tone": findingTone(finding) },
      `${finding.question} `,
      element("strong", {}, `${finding.answer}.`),
    ),
  );
  const summary = report === undefined || report.verdict === "failed" ? [] : [report.summary];
  const contents = [
    // A printout has the findings expanded, so it would state these twice.
    warnings.length > 0 && element("ul", { class: "report-screen", "data-testid": "warnings" }, ...warnings),
    ...notes.map((note) => element("p", {}, note)),
    ...signers,
    ...[...summary, ...(report?.remarks ?? [])].map((remark) => element("p", { class: "report-quiet" }, remark)),
  ];
  if (!contents.some(Boolean)) return undefined;
  const attributes = { class: "report-summary", tabindex: "-1", "data-testid": "summary" };
  return element("section", attributes, element("h2", {}, "Summary"), ...contents);
}

/** Creates a section that stays collapsed until it is opened or printed. */
function collapsibleSection(name: string, title: string, ...contents: Child[]): HTMLElement {
  return element("details", { class: `report-${name}` }, element("summary", {}, element("h2", {}, title)), ...contents);
}

/**
 * Renders the list of findings. None is shown in green until the server's fingerprint matches, because a forger who
 * runs a server can produce a file that passes every other check (the `key-unchecked` verdict).
 */
export function findingsView(report: Report): Child {
  if (report.findings.length === 0) return undefined;
  const isConditional = !isServerChecked(report);
  const rows = report.findings.map((finding) => {
    const { topic, support, question, answer, details } = finding;
    const tone = isConditional && support === "full" ? "conditional" : findingTone(finding);
    // A printout omits the details of passed checks and of notes, which are already beside their messages. It keeps the
    // server's, because that check counts only if the key came from elsewhere.
    const isPrinted = tone === "caution" || tone === "open" || topic === "server";
    return element(
      "div",
      { class: "report-finding", "data-tone": tone, "data-testid": topic },
      element("span", { class: "report-sign", "aria-hidden": "true" }, SIGNS[tone]),
      element("h3", {}, question),
      " ",
      element(
        "div",
        {},
        element("p", { class: "report-answer" }, `${answer}. `),
        ...details.map((detail) =>
          element("p", { class: isPrinted ? "report-quiet" : "report-quiet report-screen" }, `${detail} `),
        ),
      ),
    );
  });
  const condition = isConditional && element("p", {}, element("strong", {}, CONDITION));
  return collapsibleSection("findings", "What was checked", condition, ...rows);
}

export function limitsView({ limits }: Report): Child {
  const list = element("ul", {}, ...limits.map((limit) => element("li", {}, limit)));
  return limits.length > 0 && collapsibleSection("limits", "What this file does not prove", list);
}

/**
 * Renders the hashes that identify the file. An unchecked fingerprint is labelled as the file's claim, because a reader
 * who copied it into a verifier would prove nothing.
 */
export function identifiersView(report: Report): HTMLElement {
  const { result, fingerprint, failureDetail } = report;
  const code = (text: string | undefined) => text && element("code", {}, text);
  const rows = Object.entries({
    [isServerChecked(report) ? "Server fingerprint" : "Fingerprint that the file claims"]: code(fingerprint),
    Conversation: code(result?.conversationId),
    "Last valid message": code(result?.head),
    "Technical reason": code(failureDetail),
    Checked: `${formatTime(Date.now())}, by this device's clock`,
  });
  return collapsibleSection(
    "identifiers",
    "For your records",
    element(
      "dl",
      {},
      ...rows.flatMap(([name, value]) => (value ? [element("dt", {}, name), element("dd", {}, value)] : [])),
    ),
    element("p", { class: "report-quiet" }, KEEP_THE_FILE),
  );
}
