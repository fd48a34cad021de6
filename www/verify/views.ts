/** Lays out a report. Its sentences come from `checkExport`. */
import { markHidden, type Report, timeText } from "@conclave/client/verify";
import { byId, element } from "../shared/dom.js";

const MARKS = { full: "✓", partial: "!", none: "?" };

const TONES: Record<Report["verdict"], string> = {
  verified: "full",
  partial: "partial",
  intact: "none",
  "wrong-file": "bad",
  failed: "bad",
};

/** Shows a file's name, which a stranger chose. */
export const untrusted = (text: string): HTMLElement => element("bdi", {}, markHidden(text));

/** Whether the file is from the server whose key the reader gave. The verdict does not tell, because a wrong attached file comes first. */
export const isServerChecked = ({ findings }: Report): boolean =>
  findings.some(({ topic, support }) => topic === "server" && support === "full");

const ADVICE = "Ask the sender for the original file, or ask another member to export the conversation.";
const CONDITION = "These answers count only if the file comes from the right server.";

/** A section that shows only its title until it is opened or printed. */
function folded(id: string, title: string, ...contents: (HTMLElement | null)[]): HTMLElement {
  return element("details", { id }, element("summary", {}, element("h2", {}, title)), ...contents);
}

export function verdictView(file: File, report: Report): HTMLElement {
  const { verdict, headline, summary, remarks, findings, result } = report;
  const tone = report.needsKey ? "none" : TONES[verdict];
  const compare = element("button", { type: "button", class: "primary" }, "Compare the fingerprint");
  compare.addEventListener("click", () => {
    byId("key").focus({ preventScroll: true });
    byId("compare").scrollIntoView({ block: "center" });
  });
  const isDamaged = result?.verified === false && !["older-format", "newer-format"].includes(result.problem);
  // The headline names no message, and the findings come after the messages.
  const warnings = findings
    .filter(({ topic, support }) => support !== "full" && topic !== "server")
    .map(({ question, answer }) => element("li", {}, `${question} `, element("strong", {}, `${answer}.`)));
  return element(
    "section",
    {
      class: `verdict ${tone}`,
      tabindex: "-1",
      "aria-labelledby": "headline",
      "aria-describedby": "summary",
      "data-testid": "verdict",
      "data-verdict": verdict,
    },
    element("p", { class: "file-name" }, "File: ", untrusted(file.name)),
    element("h2", { id: "headline" }, headline),
    element("p", { id: "summary" }, summary),
    warnings.length === 0 ? null : element("ul", { class: "warnings" }, ...warnings),
    ...remarks.map((remark) => element("p", { class: "note" }, remark)),
    isDamaged ? element("p", { class: "advice" }, ADVICE) : null,
    verdict === "intact" ? element("div", { class: "row screen" }, compare) : null,
  );
}

/** A forger with a server of their own can make an `intact` file. So nothing is green until the fingerprint matches. */
export function findingsView({ findings }: Report): HTMLElement[] {
  const isConditional = findings.some(({ topic, support }) => topic === "server" && support !== "full");
  const rows = findings.map(({ topic, support, question, answer, details }) =>
    element(
      "div",
      { class: `finding ${isConditional && support === "full" ? "conditional" : support}`, "data-testid": topic },
      element("span", { class: "mark", "aria-hidden": "true" }, MARKS[support]),
      element("h3", {}, question),
      element(
        "div",
        {},
        element("p", { class: "answer" }, answer),
        ...details.map((detail) => element("p", { class: "quiet" }, detail)),
      ),
    ),
  );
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
      "Keep the file itself. A printout has no signatures, so nobody can check it again.",
    ),
  );
}
