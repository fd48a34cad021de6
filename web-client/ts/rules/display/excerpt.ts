/**
 * A list, a notification and an invitation show posts that nobody has asked to see, so a stranger must not choose their cost. They show an
 * *excerpt*: the post is cut first, and only its start goes through the rules for text. Does no I/O. Start at `excerptOf`.
 */
import { EMBEDDING } from "../content/bidi.js";
import { OUTSIDE_NUMBER } from "../content/blocks.js";
import { DIRECTION_CONTROLS } from "../content/direction.js";
import { markHidden } from "../content/hidden.js";
import { readContext, readFile } from "../content/read.js";
import { joinedText, shownParts } from "../content/text.js";
import type { Content, ContentPart } from "../types.js";
import { memoized } from "../util/memoized.js";

const EXCERPT_LENGTH = 200;
const PARTS_MAX = 12;

/** Without these, a text needs no layout to be judged. */
const CONTROLS = /* @__PURE__ */ new RegExp(`[${DIRECTION_CONTROLS}${EMBEDDING}]`, "g");
/** Invisible characters that are harmless only before what a cut takes away. */
const LOOSE_END = /(?:[\r\xad\u{e0020}-\u{e007e}]|\u200c|\u200d){1,6}$/u;

const CLEAN_CUT = /* @__PURE__ */ new RegExp(OUTSIDE_NUMBER, "uy");
/** A longer run of digits is no amount, and is cut like any text. */
const NUMBER_LENGTH_MAX = 40;

/** The start of a post, ready to show. It has no marks, so never let a person answer it alone. */
export interface PostExcerpt {
  /** The `text` of the post's row, without direction marks. After 200 characters or 12 parts, it ends with "…". */
  readonly text: string;
  /** The name of the first file in those parts. Keep its ending in sight. */
  readonly fileName: string | undefined;
}

/** Moves a cut back to the start of a number, so that "15 000" is never shown as "15". */
function cutBeforeNumber(text: string, end: number): number {
  for (let at = end; at > end - NUMBER_LENGTH_MAX; at--) {
    CLEAN_CUT.lastIndex = at;
    const found = CLEAN_CUT.exec(text);
    if (found !== null) return found.index;
  }
  return end;
}

/** Counts code points, and looks at no more of the text than they can take. */
export const firstCharacters = (text: string, count: number): string =>
  Array.from(text.slice(0, 2 * count))
    .slice(0, count)
    .join("");

/** Returns the first characters of a text, with "…" if it has more. */
function startOf(text: string, length: number): string {
  const start = firstCharacters(text, length);
  if (start.length === text.length) return text;
  return `${text.slice(0, cutBeforeNumber(text, start.length)).replace(LOOSE_END, "")}…`;
}

/** Shortens a text that is ready to show. Its direction controls go if the cut makes them misleading. */
export function shortenedText(text: string, length: number): string {
  const start = startOf(text, length);
  return start === text || markHidden(start) === start ? start : start.replace(CONTROLS, "");
}

/** Returns the parts of which an excerpt is made. */
function excerptParts(content: Content): Content {
  const count = content.length - (readContext(content) === undefined ? 0 : 1);
  const first = content.slice(0, Math.min(count, PARTS_MAX));
  const file = first.filter(readFile).slice(0, 1);
  const others = first.filter((part) => readFile(part) === undefined);
  if (count > PARTS_MAX) others.push({ type: "text", text: "…" });
  const written = others.map((part) => (part.type === "text" ? part.text : JSON.stringify(part.value))).join("\n");
  const start: ContentPart = { type: "text", text: startOf(written, EXCERPT_LENGTH).replace(CONTROLS, "") };
  return [...(start.text === written ? others : [start]), ...file];
}

export const excerptOf: (content: Content) => PostExcerpt = /* @__PURE__ */ memoized((content: Content) => {
  const parts = shownParts({ body: excerptParts(content) });
  const text = joinedText(parts.filter((part) => part.kind !== "file"));
  // The notes for hidden characters make a text longer.
  return { text: startOf(text, EXCERPT_LENGTH), fileName: parts.find((part) => part.kind === "file")?.name };
});

/** An excerpt as one text. */
export function excerptText(content: Content): string {
  const { text, fileName } = excerptOf(content);
  return [text, fileName].filter(Boolean).join("\n");
}
