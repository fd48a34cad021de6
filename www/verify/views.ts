/** Lays out a report. Its sentences come from `@conclave/client/verify`. */
import { markHidden, type ReceiptReport, type Report, timeText } from "@conclave/client/verify";
import { byId, element } from "../shared/dom.js";

const MARKS = { full: "✓", partial: "!", none: "?" };

const TONES = {
  verified: "full",
  partial: "partial",
  intact: "none",
  unapproved: "conditional",
  "wrong-file": "bad",
  failed: "bad",
};

/** Shows a file's name, which a stranger chose. */
const untrusted = (text: string): HTMLElement => element("bdi", {}, markHidden(text));

const ADVICE = "Ask the sender for the original file, or ask another member to export the conversation.";
const CONDITION = "These answers count only if the file comes from the right server.";

/** At a glance, green would say "approved". So the valid receipt of a rejection has no colour. */
function toneOf(report: Report | ReceiptReport): string {
  const isRejection = "approval" in report && report.approval?.outcome === "rejected";
  if (isRejection && report.verdict === "verified") return "conditional";
  return report.needsKey ? "none" : TONES[report.verdict];
}

export function verdictView(file: File, report: Report | ReceiptReport): HTMLElement {
  const { verdict, headline, summary, notes, findings, result } = report;
  const tone = toneOf(report);
  const print = element("button", { type: "button" }, "Print or save as PDF");
  print.addEventListener("click", () => window.print());
  const compare = element("button", { type: "button", class: "primary" }, "Compare the fingerprint");
  compare.addEventListener("click", () => {
    byId("key").focus({ preventScroll: true });
    byId("compare").scrollIntoView({ block: "center" });
  });
  const more = element("a", { class: "button", href: "#findings" }, "See what was checked");
  // The headline has room for one doubt, and the findings come after the messages.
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
    ...notes.map((note) => element("p", { class: "note" }, note)),
    result?.verified === false && result.problem !== "newer-format" ? element("p", { class: "advice" }, ADVICE) : null,
    element(
      "div",
      { class: "row screen" },
      verdict === "intact" ? compare : null,
      findings.length > 0 ? more : null,
      print,
    ),
  );
}

/** A forger with a server of their own can make an `intact` file. So nothing is green until the fingerprint matches. */
export function findingsView({ verdict, findings }: Report): HTMLElement[] {
  const isConditional = verdict === "intact";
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
  return rows.length === 0
    ? []
    : [element("section", { id: "findings" }, element("h2", {}, "What was checked"), condition, ...rows)];
}

export function limitsView({ limits }: Report): HTMLElement[] {
  const list = element("ul", {}, ...limits.map((limit) => element("li", {}, limit)));
  return limits.length === 0
    ? []
    : [element("section", { class: "together" }, element("h2", {}, "What this file does not prove"), list)];
}

/** The fingerprint is here, far from the field for it: copying it from the file into the field would prove nothing. */
export function detailsView(file: File, { result, fingerprint, technical }: Report): HTMLElement {
  const code = (text: string | undefined) => text && element("code", {}, text);
  const rows = Object.entries({
    File: untrusted(`${file.name}, ${file.size.toLocaleString("en")} bytes`),
    "Server fingerprint": code(fingerprint),
    Conversation: code(result?.conversationId),
    "Last valid message": code(result?.head),
    "Technical reason": code(technical),
    Checked: `${timeText(new Date().toISOString())}, by this device's clock`,
  });
  return element(
    "section",
    { class: "together" },
    element("h2", {}, "For your records"),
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
