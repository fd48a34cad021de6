/** The arrow keys focus the line below a post, and a screen reader says only that line's name. This file puts the post into that name. */
import { shortenedText } from "../../../rules/display/excerpt.js";
import type { Row } from "../../../conversations/rules/types.js";
import type { Presenter } from "../presenter.js";

/** A name is spoken in one piece. The whole post stands above it, where a screen reader can move by lines. */
const TEXT_LENGTH_MAX = 300;
const FILES_MAX = 3;

/** The author, the start of the post, and all its warnings. No text is so long that it pushes out a file or a warning. */
export function labelOf(row: Row, isChanged: boolean, show: Presenter): string {
  const { words } = show;
  const { quotation } = row;
  const tag = words.tag(row.from);
  const author = row.mine ? words.you : `${show.name(row.from)}${tag ? ` (${tag})` : ""}`;
  const text = shortenedText(row.text, TEXT_LENGTH_MAX);
  const files = row.parts.filter((part) => part.kind === "file");
  const sentences = [
    text,
    ...files.slice(0, FILES_MAX).map(({ name, file }) => `${name}, ${show.size(file.size)}`),
    (text !== row.text || files.length > FILES_MAX) && words.shortened,
    quotation === "not-shown" ? words.replyNotShown : quotation && words.inReplyTo(quotation.number),
    ...new Set(row.marks.map((mark) => words.mark(mark, row.mine ? undefined : show.name(row.from)))),
    row.isRetired && words.fromRetired,
    isChanged && words.changed,
  ];
  return `${author}: ${sentences.flatMap((sentence) => (sentence ? withPause(sentence) : [])).join(" ")}`;
}

/** Without it, "I offer 5" would run into the time that follows. */
const withPause = (sentence: string): string =>
  /[\p{Sentence_Terminal}…]$/u.test(sentence) ? sentence : `${sentence}.`;
