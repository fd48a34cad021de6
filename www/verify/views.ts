/** Lays out a report. Its sentences come from `checkExport`. */
import { type Finding, markHidden, type Report, type Severity, severityOf, timeText } from "@conclave/client/verify";
import { byId, element } from "../shared/dom.js";

/** The classes of verdict.css, each with the sign that stands for its colour. */
const SIGNS = { full: "✓", conditional: "✓", open: "?", note: "i", partial: "!", bad: "✕" };
type Tone = keyof typeof SIGNS;

const VERDICT_TONES: Record<Report["verdict"], Tone> = {
  verified: "full",
  "open-ended": "open",
  partial: "partial",
  intact: "partial",
  "wrong-file": "bad",
  failed: "bad",
};

const SEVERITY_TONES: Record<Severity, Tone> = { warning: "partial", "open-end": "open", note: "note" };

const toneOf = (finding: Finding): Tone =>
  finding.support === "full" ? "full" : SEVERITY_TONES[severityOf(finding.doubts)];

/** Shows a file's name, which a stranger chose. */
export const untrusted = (text: string): HTMLElement => element("bdi", {}, markHidden(text));

/**
 * Whether the file is from the server whose key the reader gave. The verdict does not tell, because a wrong attached
 * file comes first.
 */
export const isServerChecked = ({ findings }: Report): boolean =>
  findings.some(({ topic, support }) => topic === "server" && support === "full");

const CONDITION = "These answers apply only if the file comes from the right server.";

/** A section that shows only its title until it is opened or printed. */
function folded(id: string, title: string, ...contents: (HTMLElement | null)[]): HTMLElement {
  return element("details", { id }, element("summary", {}, element("h2", {}, title)), ...contents);
}

/** Draws the coloured box, which has at most three lines, and the explanation below it. */
export function verdictView(file: File, report: Report): HTMLElement {
  const { verdict, headline, advice, summary, remarks, findings } = report;
  const tone = report.needsKey ? "partial" : VERDICT_TONES[verdict];
  const compare = element("button", { type: "button", class: "primary" }, "Compare the fingerprint");
  compare.addEventListener("click", () => {
    byId("key").focus({ preventScroll: true });
    byId("compare").scrollIntoView({ block: "center" });
  });
  // The box names at most one message, and the findings come after the messages. An open end is already in the box.
  const pointers = findings
    .filter((finding) => finding.topic !== "server" && ["partial", "note"].includes(toneOf(finding)))
    .map((finding) =>
      element("li", { class: toneOf(finding) }, `${finding.question} `, element("strong", {}, `${finding.answer}.`)),
    );
  return element(
    "section",
    { class: "outcome", tabindex: "-1", "aria-labelledby": "headline", "aria-describedby": "advice" },
    element("p", { class: "file-name" }, "File: ", untrusted(file.name)),
    element(
      "div",
      { class: `verdict ${tone}`, "data-testid": "verdict", "data-verdict": verdict },
      element("h2", { id: "headline", "data-sign": SIGNS[tone] }, headline),
      element("div", { id: "advice" }, ...advice.map((line) => element("p", {}, line))),
    ),
    verdict === "intact" ? element("div", { class: "row screen" }, compare) : null,
    pointers.length === 0 ? null : element("ul", { class: "warnings" }, ...pointers),
    element("p", { id: "summary", class: "remark quiet" }, summary),
    ...remarks.map((remark) => element("p", { class: "remark quiet" }, remark)),
  );
}

/** A forger with a server of their own can make an `intact` file. So nothing is green until the fingerprint matches. */
export function findingsView({ findings }: Report): HTMLElement[] {
  const isConditional = findings.some(({ topic, support }) => topic === "server" && support !== "full");
  const rows = findings.map((finding) => {
    const { topic, support, question, answer, details } = finding;
    const tone = isConditional && support === "full" ? "conditional" : toneOf(finding);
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
  return rows.length === 0 ? [] : [folded("findings", "What was checked", condition, ...rows)];
}

export function limitsView({ limits }: Report): HTMLElement[] {
  const list = element("ul", {}, ...limits.map((limit) => element("li", {}, limit)));
  return limits.length === 0 ? [] : [folded("limits", "What this file does not prove", list)];
}

/** The fingerprint is here, far from the field for it: copying it from the file into the field would prove nothing. */
export function detailsView(file: File, report: Report): HTMLElement {
  const { result, fingerprint, technical } = report;
  const code = (text: string | undefined) => text && element("code", {}, text);
  const rows = Object.entries({
    File: untrusted(`${file.name}, ${file.size.toLocaleString("en")} bytes`),
    "Server fingerprint": code(fingerprint),
    Conversation: code(result?.conversationId),
    "Last valid message": code(result?.head),
    "Technical reason": code(technical),
    Checked: `${timeText(new Date().toISOString())}, by this device's clock`,
  });
  return folded(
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
