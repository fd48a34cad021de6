/** Lays out a report. Its sentences come from `@conclave/client/report`. */
import { type Report, timeText } from "@conclave/client/report";
import { element } from "../shared/dom.js";
import { untrusted } from "./untrusted.js";

const MARKS = { full: "✓", partial: "!", none: "?" };

export function verdictView(file: File, { verdict, needsKey, headline, summary, findings, result }: Report): HTMLElement {
  const tone = verdict === "failed" ? (needsKey ? "none" : "bad") : findings.some(({ support }) => support === "none") ? "none" : "full";
  const print = element("button", { type: "button" }, "Print or save as PDF");
  print.addEventListener("click", () => window.print());
  return element(
    "section",
    { class: `verdict ${tone}`, tabindex: "-1", "aria-labelledby": "headline", "aria-describedby": "summary", "data-testid": "verdict", "data-verdict": verdict },
    element("p", { class: "file-name" }, "File: ", untrusted(file.name)),
    element("h2", { id: "headline" }, headline),
    element("p", { id: "summary" }, summary),
    element("div", { class: "row screen" }, result?.verified && result.posts.length > 0 ? element("a", { class: "button", href: "#messages" }, "Read the messages") : null, print),
  );
}

export function findingsView({ findings }: Report): HTMLElement[] {
  return findings.map(({ topic, support, question, answer, details }) =>
    element(
      "div",
      { class: `finding ${support}`, "data-testid": topic },
      element("span", { class: "mark", "aria-hidden": "true" }, MARKS[support]),
      element("h3", {}, question),
      element("div", {}, element("p", { class: "answer" }, answer), ...details.map((detail) => element("p", { class: "quiet" }, detail))),
    ),
  );
}

export function limitsView({ limits }: Report): HTMLElement[] {
  const list = element("ul", {}, ...limits.map((limit) => element("li", {}, limit)));
  return limits.length === 0 ? [] : [element("section", { class: "together" }, element("h2", {}, "What this file does not prove"), list)];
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
    element("dl", {}, ...rows.flatMap(([name, value]) => (value ? [element("dt", {}, name), element("dd", {}, value)] : []))),
    element("p", { class: "quiet" }, "Keep the file itself. A printout has no signatures, so nobody can check it again."),
  );
}
