/** Renders a report's appendix: the signers, the attachments' hashes, the findings, the limits and the identifiers. */
import { formatTime } from "../../rules/content/text.js";
import type { Report } from "../report.js";
import { type Child, element } from "./dom.js";
import type { MessageSource } from "./messages.js";
import { completeBeforePrint } from "./mount.js";
import { signersView } from "./signers.js";
import { findingTone, isServerChecked, SIGNS } from "./verdict.js";

const CONDITION = "These answers apply only if the file comes from the right server.";

/** Wraps the sections of the appendix. In print, it starts a new page after the messages. */
export const appendixView = (...sections: Child[]): HTMLElement =>
  element(
    "section",
    { class: "report-appendix", "data-testid": "appendix" },
    element("h2", {}, "Appendix"),
    ...sections,
  );

/** Renders the appendix of a file whose verdict is shown. A comparison passes both files' `attachments`. */
export function fullAppendixView(source: MessageSource, attachments: readonly Child[], label?: string): HTMLElement {
  const { report } = source;
  return appendixView(
    signersView(source, label),
    explanationView(report),
    ...attachments,
    findingsView(report),
    limitsView(report),
    identifiersView(report),
  );
}

/** Renders the longer explanation of a valid file. That of a failed check is shown with the verdict instead. */
const explanationView = ({ verdict, summary }: Report): Child =>
  verdict !== "failed" && element("p", { class: "report-quiet" }, summary);

/** Creates a section that stays collapsed until it is opened or printed. */
function collapsibleSection(name: string, title: string, ...contents: Child[]): HTMLElement {
  return element("details", { class: `report-${name}` }, element("summary", {}, element("h3", {}, title)), ...contents);
}

/**
 * Renders each attachment's size, type, hash and status. A printout also has the pictures here, so that they do not
 * push the messages off the first page. `label` tells the attachments of two compared files apart.
 */
export function attachmentsView({ report, pictures }: MessageSource, label?: string): Child {
  if (report.files.length === 0) return undefined;
  const items = report.files.map((file) => {
    const part = report.messages[file.message - 1]?.parts.filter(({ kind }) => kind === "file")[file.number - 1];
    const item = element(
      "div",
      { class: "report-file" },
      element("p", {}, element("b", {}, `Message ${file.message}, file ${file.number}: `), part?.text),
      element("p", {}, "SHA-256 ", element("code", {}, file.sha256)),
      element("p", { class: "report-quiet" }, file.text),
    );
    return { file, item };
  });
  const list = element("section", { "data-testid": "attachments" }, ...items.map(({ item }) => item));
  completeBeforePrint(list, () => {
    for (const { file, item } of items) pictures.moveWhilePrinting(file, item);
  });
  return collapsibleSection("attachments", label ? `${label}: attached files` : "Attached files", list);
}

/**
 * Renders the list of findings. None is shown in green until the server's fingerprint matches, because a forger who
 * runs a server can produce a file that passes every other check (the `key-unchecked` verdict).
 */
function findingsView(report: Report): Child {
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
      element("h4", {}, question),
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
  );
}
