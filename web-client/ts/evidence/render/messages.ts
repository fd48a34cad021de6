/** Renders a report's messages. Everything that a member wrote is inside a frame, and the report's own text outside. */
import type { DisplayPart } from "../../rules/content/text.js";
import type { ReportedFile } from "../attachment_matching.js";
import { DataFieldReader } from "../data_fields.js";
import type { Report } from "../report.js";
import type { ReportedMessage } from "../report_messages.js";
import { messageTimesText, TIMES_LEGEND } from "../short_times.js";
import type { AppContent } from "./app_content.js";
import { button, type Child, element } from "./dom.js";
import { completeBeforePrint } from "./mount.js";
import { attachmentView, dataView, textView } from "./parts.js";
import type { Pictures } from "./pictures.js";

/** The number of messages rendered at a time, so that a long history does not freeze the page. */
const PAGE_MESSAGES = 50;

/** A report, with everything else that is shown beside its messages. */
export interface MessageSource {
  readonly report: Report;
  readonly pictures: Pictures;
  readonly app: AppContent;
}

/** A section that shows a slice of a file's messages, from index `start` (inclusive) to `end` (exclusive). */
export interface Range {
  readonly title: string;
  readonly start: number;
  readonly end: number;
}

/** Renders the messages in `range`, or all of them. Returns `undefined` if there are none. */
export function messagesView(source: MessageSource, range?: Range): HTMLElement | undefined {
  const messages = source.report.messages.slice(range?.start, range?.end);
  if (messages.length === 0) return undefined;
  const isFailed = source.report.verdict === "failed";
  const list = element("ol");
  const more = button("", () => {
    const last = list.lastElementChild;
    add(PAGE_MESSAGES);
    (last?.nextElementSibling as HTMLElement | null)?.focus();
  });
  function add(count: number): void {
    const from = list.childElementCount;
    for (const [offset, message] of messages.slice(from, from + count).entries())
      list.append(messageView(source, message, messages[from + offset - 1]));
    const left = messages.slice(from + count);
    if (left.length === 0) more.remove();
    else more.textContent = showMoreText(left, source.app);
  }
  const section = element(
    "section",
    { class: "report-messages", "data-testid": "messages" },
    element("h2", {}, range?.title ?? (isFailed ? "Messages before the problem" : "Who said what")),
    element("p", { class: "report-small" }, TIMES_LEGEND),
    list,
    more,
    isFailed &&
      element(
        "p",
        { class: "report-mark", "data-tone": "bad" },
        "The check failed after this point. Do not rely on this file.",
      ),
  );
  add(PAGE_MESSAGES);
  completeBeforePrint(section, () => add(messages.length));
  return section;
}

function showMoreText(left: readonly ReportedMessage[], app: AppContent): string {
  const marked = left.filter(({ number, marks }) => marks.length > 0 || app.warnsAbout(number));
  return `Show more messages (${left.length} left${marked.length > 0 ? `, ${marked.length} with a note or warning` : ""})`;
}

/** Renders one message. `above` is the message that is shown directly above it. */
function messageView(source: MessageSource, message: ReportedMessage, above: ReportedMessage | undefined): HTMLElement {
  const { report, pictures, app } = source;
  const { number, author, parts, marks } = message;
  const { result } = report;
  const files = report.files.filter((file) => file.message === number);
  const hasWarning = marks.some(({ isWarning }) => isWarning);
  const times = result && messageTimesText(result, number - 1);
  const member = result?.members.find(({ agent }) => agent === result.posts[number - 1]?.author);
  const fileParts: readonly DisplayPart[] = parts.filter(({ kind }) => kind === "file");
  const fieldReader = new DataFieldReader();
  return element(
    "li",
    { "data-testid": "post", tabindex: "-1", class: hasWarning && "report-warned" },
    element(
      "div",
      { class: "report-byline" },
      element("h3", {}, `${number}. ${author}`),
      member && app.nameView(member),
      times && element("p", { class: "report-small" }, times),
    ),
    quotationView(report, message, above),
    element(
      "blockquote",
      {},
      ...parts.map((part) => {
        if (part.kind === "data") return dataView(part.text, fieldReader);
        if (part.kind !== "file") return textView(part.text, "text");
        const index = fileParts.indexOf(part);
        return attachmentView(part, index + 1, app.linkView(files[index], part.name));
      }),
    ),
    ...files.flatMap((file) => matchView(file, pictures)),
    ...marks.map(({ kind, isWarning, text }) => markView(kind, isWarning, text)),
    app.statementsView(number),
  );
}

/**
 * Says which message a reply answers, and quotes that message unless the reader has just read it. A message with data
 * is not quoted either, because its quotation is JSON and may lack some of the fields.
 */
function quotationView(
  { messages }: Report,
  { repliesTo }: ReportedMessage,
  above: ReportedMessage | undefined,
): Child {
  if (repliesTo === undefined) return undefined;
  const reply = (...contents: Child[]): HTMLElement =>
    element("div", { class: "report-reply report-small", "data-testid": "replied" }, ...contents);
  const target = messages[(repliesTo.number ?? 0) - 1];
  if (target !== undefined && target === above) return reply(`In reply to message ${target.number}, directly above.`);
  if (target?.parts.some(({ kind }) => kind === "data"))
    return reply(`In reply to message ${target.number}, from ${target.author}. See that message for its fields.`);
  return reply(`${repliesTo.title}:`, element("blockquote", {}, textView(repliesTo.text)));
}

/**
 * Says that an attachment matches a supplied file, which a printout leaves to the appendix. Any other status is one of
 * the message's marks.
 */
function matchView(file: ReportedFile, pictures: Pictures): Child[] {
  if (file.status !== "matches") return [];
  const text = `File ${file.number}: ${file.text}`;
  return [element("p", { class: "report-small report-screen", "data-file": file.status }, text), pictures.viewOf(file)];
}

function markView(kind: string, isWarning: boolean, text: string): HTMLElement {
  return element(
    "p",
    { class: "report-mark", "data-tone": isWarning ? "caution" : "note", "data-testid": "mark", "data-kind": kind },
    `${isWarning ? "Warning" : "Note"}: ${text}`,
  );
}
