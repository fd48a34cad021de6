/**
 * Builds a post's screen reader label. The arrow keys focus the status line below a post, and a screen reader announces
 * only that line's accessible name, so the name must include the post itself.
 */
import { truncateDisplayText } from "../../../rules/display/excerpt.js";
import type { Row } from "../../../conversations/rules/types.js";
import type { ChatPresenter } from "../presenter.js";

/**
 * The maximum length of the post's text in its label. A label is spoken in one go, whereas the full post above it can
 * be navigated line by line.
 */
const TEXT_LENGTH_MAX = 300;
const FILES_MAX = 3;

/**
 * Returns a post's screen reader label: the author, the start of the text, the first files and all warnings. The text
 * is truncated separately, so it can never crowd out a file or a warning.
 */
export function screenReaderLabel(row: Row, isChanged: boolean, presenter: ChatPresenter): string {
  const { labels } = presenter;
  const { quotation } = row;
  const tag = labels.nameTag(row.from);
  const author = row.mine ? labels.you : `${presenter.formatName(row.from)}${tag ? ` (${tag})` : ""}`;
  const text = truncateDisplayText(row.text, TEXT_LENGTH_MAX);
  const files = row.parts.filter((part) => part.kind === "file");
  const sentences = [
    text,
    ...files.slice(0, FILES_MAX).map(({ name, file }) => `${name}, ${presenter.formatSize(file.size)}`),
    (text !== row.text || files.length > FILES_MAX) && labels.quoteShortened,
    quotation === "not-shown" ? labels.replyNotShown : quotation && labels.inReplyTo(quotation.number),
    ...new Set(row.marks.map((mark) => labels.mark(mark, row.mine ? undefined : presenter.formatName(row.from)))),
    row.isRetired && labels.fromRetiredDevice,
    isChanged && labels.postReplaced,
  ];
  return `${author}: ${sentences.flatMap((sentence) => (sentence ? withFullStop(sentence) : [])).join(" ")}`;
}

/**
 * Appends a full stop if the sentence has no closing punctuation, so that a screen reader pauses. Otherwise "I offer 5"
 * would run into the time that follows.
 */
const withFullStop = (sentence: string): string =>
  /[\p{Sentence_Terminal}…]$/u.test(sentence) ? sentence : `${sentence}.`;
