/** Renders a report. The wording comes from `checkExport`. */
import { type Finding, markHidden, type Report, type Severity, severityOf, formatTime } from "@conclave/client/verify";
import { byId, element } from "../shared/dom.js";

/** The symbol for each colour class in verdict.css. */
const SIGNS = { full: "✓", conditional: "✓", open: "?", note: "i", caution: "!", bad: "✕" };
type Tone = keyof typeof SIGNS;

const VERDICT_TONES: Record<Report["verdict"], Tone> = {
  verified: "full",
  "open-ended": "open",
  "has-warnings": "caution",
  "key-unchecked": "caution",
  "wrong-file": "bad",
  failed: "bad",
};

const SEVERITY_TONES: Record<Severity, Tone> = { warning: "caution", "open-end": "open", note: "note" };

const findingTone = (finding: Finding): Tone =>
  finding.support === "full" ? "full" : SEVERITY_TONES[severityOf(finding.concerns)];

/** Renders untrusted text, such as a file name, with its direction isolated and its hidden characters marked. */
export const untrustedText = (text: string): HTMLElement => element("bdi", {}, markHidden(text));

/**
 * Whether the file comes from the server whose key the reader entered. The verdict alone cannot tell us this, because a
 * mismatched attachment overrides the verdict that would show it.
 */
export const isServerChecked = ({ findings }: Report): boolean =>
  findings.some(({ topic, support }) => topic === "server" && support === "full");

const CONDITION = "These answers apply only if the file comes from the right server.";

/** Creates a section that stays collapsed until it is opened or printed. */
function collapsibleSection(id: string, title: string, ...contents: (HTMLElement | null)[]): HTMLElement {
  return element("details", { id }, element("summary", {}, element("h2", {}, title)), ...contents);
}

/** The length above which a headline is set in smaller type, because it would otherwise fill a phone's screen. */
const LONG_HEADLINE_LENGTH = 140;

const NEXT_STEPS = {
  "key-unchecked": { label: "Compare the fingerprint", id: "key", block: "center" },
  "has-warnings": { label: "Read the warnings", id: "summary", block: "start" },
} as const;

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
      finding.concerns.some((doubt) => doubt !== "left-out"),
  );

/** Returns a button that scrolls past the messages to the reader's next step, if the verdict calls for one. */
function nextStepButton({ verdict }: Report): HTMLElement | undefined {
  if (verdict !== "key-unchecked" && verdict !== "has-warnings") return undefined;
  const { label, id, block } = NEXT_STEPS[verdict];
  const button = element("button", { type: "button", class: verdict === "key-unchecked" && "primary" }, label);
  button.addEventListener("click", () => {
    byId(id).focus({ preventScroll: true });
    byId(id).scrollIntoView({ block });
  });
  return button;
}

/**
 * Renders the coloured verdict box, which has at most three lines, and one line below it. Anything more belongs in
 * `summaryView`, so that the first message is visible on a phone without scrolling.
 */
export function verdictView(file: File, report: Report): HTMLElement {
  const { verdict, headline, advice, caveat, summary } = report;
  const tone = report.needsKey ? "caution" : VERDICT_TONES[verdict];
  const button = nextStepButton(report);
  return element(
    "section",
    { class: "outcome", tabindex: "-1", "aria-labelledby": "headline", "aria-describedby": "advice" },
    element("p", { class: "file-name" }, "File: ", untrustedText(file.name)),
    element(
      "div",
      { class: `verdict ${tone}`, "data-testid": "verdict", "data-verdict": verdict },
      element(
        "h2",
        { id: "headline", class: headline.length > LONG_HEADLINE_LENGTH && "long", "data-sign": SIGNS[tone] },
        headline,
      ),
      element("div", { id: "advice" }, ...advice.map((line) => element("p", {}, line))),
    ),
    button && element("div", { class: "row screen" }, button),
    // The summary of a failed check says what is wrong, so it stays with the verdict.
    element("p", { class: "remark quiet" }, verdict === "failed" ? summary : caveat),
  );
}

/**
 * Renders the section below the messages: a short list of warnings and notes, the summary and the remarks. `notes` are
 * additional paragraphs about a compared file. Omit `report` if its verdict is not shown.
 */
export function summaryView(report: Report | undefined, notes: readonly string[] = []): HTMLElement[] {
  const warnings = (report === undefined ? [] : findingsWithConcerns(report)).map((finding) =>
    element("li", { class: findingTone(finding) }, `${finding.question} `, element("strong", {}, `${finding.answer}.`)),
  );
  const summary = report === undefined || report.verdict === "failed" ? [] : [report.summary];
  const remarks = [...summary, ...(report?.remarks ?? [])];
  if (remarks.length + notes.length === 0) return [];
  return [
    element(
      "section",
      { id: "summary", tabindex: "-1", "aria-labelledby": "summary-title" },
      element("h2", { id: "summary-title" }, "Summary"),
      warnings.length === 0 ? null : element("ul", { class: "warnings" }, ...warnings),
      ...remarks.map((remark) => element("p", { class: "remark quiet" }, remark)),
      ...notes.map((note) => element("p", { class: "remark" }, note)),
    ),
  ];
}

/**
 * Renders the list of findings. None is shown in green until the server's fingerprint matches, because a forger who
 * runs a server can produce a file that passes every other check (the `key-unchecked` verdict).
 */
export function findingsView({ findings }: Report): HTMLElement[] {
  const isConditional = findings.some(({ topic, support }) => topic === "server" && support !== "full");
  const rows = findings.map((finding) => {
    const { topic, support, question, answer, details } = finding;
    const tone = isConditional && support === "full" ? "conditional" : findingTone(finding);
    return element(
      "div",
      { class: `finding ${tone}`, "data-testid": topic },
      element("span", { class: "mark", "aria-hidden": "true" }, SIGNS[tone]),
      element("h3", {}, question),
      element(
        "div",
        {},
        element("p", { class: "answer" }, answer),
        ...details.map((detail) => element("p", { class: "quiet" }, detail)),
      ),
    );
  });
  const condition = isConditional ? element("p", { class: "advice" }, CONDITION) : null;
  return rows.length === 0 ? [] : [collapsibleSection("findings", "What was checked", condition, ...rows)];
}

export function limitsView({ limits }: Report): HTMLElement[] {
  const list = element("ul", {}, ...limits.map((limit) => element("li", {}, limit)));
  return limits.length === 0 ? [] : [collapsibleSection("limits", "What this file does not prove", list)];
}

/**
 * Renders the technical details. The file's fingerprint is shown here, far from the fingerprint input, because copying
 * it into that input would prove nothing.
 */
export function detailsView(file: File, report: Report): HTMLElement {
  const { result, fingerprint, failureDetail } = report;
  const code = (text: string | undefined) => text && element("code", {}, text);
  const rows = Object.entries({
    File: untrustedText(`${file.name}, ${file.size.toLocaleString("en")} bytes`),
    "Server fingerprint": code(fingerprint),
    Conversation: code(result?.conversationId),
    "Last valid message": code(result?.head),
    "Technical reason": code(failureDetail),
    Checked: `${formatTime(new Date().toISOString())}, by this device's clock`,
  });
  return collapsibleSection(
    "records",
    "For your records",
    element(
      "dl",
      {},
      ...rows.flatMap(([name, value]) => (value ? [element("dt", {}, name), element("dd", {}, value)] : [])),
    ),
    element(
      "p",
      { class: "quiet" },
      "Keep the original file. A printout does not contain the signatures, so it cannot be checked again.",
    ),
  );
}
