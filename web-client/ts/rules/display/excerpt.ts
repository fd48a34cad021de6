/**
 * Builds *excerpts*: short previews of posts for lists, notifications and invitations. The user has not asked to see
 * those posts, so a stranger must not control how much work they cause. A post is therefore truncated first, and only
 * its start goes through the text checks. Does no I/O. Start at `buildExcerpt`.
 */
import { EMBEDDING } from "../content/bidi.js";
import { OUTSIDE_NUMBER } from "../content/text_blocks.js";
import { DIRECTION_CONTROLS } from "../content/direction_controls.js";
import { markHidden } from "../content/hidden_text.js";
import { readContext, parseFilePart } from "../content/read.js";
import { joinPartTexts, toDisplayParts } from "../content/text.js";
import type { Content, ContentPart } from "../types.js";
import { memoized } from "../util/memoized.js";

const EXCERPT_LENGTH = 200;
const PARTS_MAX = 12;

/** Matches direction controls. Text without them can be checked without a costly bidi layout. */
const CONTROLS = /* @__PURE__ */ new RegExp(`[${DIRECTION_CONTROLS}${EMBEDDING}]`, "g");
/**
 * Matches trailing invisible characters that were harmless only in combination with the text that truncation removed.
 */
const LOOSE_END = /(?:[\r\xad\u{e0020}-\u{e007e}]|\u200c|\u200d){1,6}$/u;

const CLEAN_CUT = /* @__PURE__ */ new RegExp(OUTSIDE_NUMBER, "uy");
/**
 * The maximum length of a number that truncation avoids splitting. A longer run of digits is not an amount, and is cut
 * like any other text.
 */
const NUMBER_LENGTH_MAX = 40;

/**
 * The start of a post, ready to display. It carries none of the post's warnings, so never let the user reply on the
 * basis of an excerpt alone.
 */
export interface PostExcerpt {
  /**
   * The `text` of the post's row, without direction marks. It is truncated with "…" after 200 characters or 12 parts.
   */
  readonly text: string;
  /** The name of the first file among the post's first 12 parts. Keep its extension visible when you display it. */
  readonly fileName: string | undefined;
}

/**
 * Returns the truncation point `end`, moved back to the start of any number that it would split, so that "15 000" is
 * never shown as "15".
 */
function cutIndexBeforeNumber(text: string, end: number): number {
  for (let at = end; at > end - NUMBER_LENGTH_MAX; at--) {
    CLEAN_CUT.lastIndex = at;
    const found = CLEAN_CUT.exec(text);
    if (found !== null) return found.index;
  }
  return end;
}

/** Returns the first `count` code points of `text`, without scanning the rest. */
export const firstCharacters = (text: string, count: number): string =>
  Array.from(text.slice(0, 2 * count))
    .slice(0, count)
    .join("");

/** Returns up to the first `length` characters of `text`, followed by "…" if it was truncated. */
function truncateWithEllipsis(text: string, length: number): string {
  const start = firstCharacters(text, length);
  if (start.length === text.length) return text;
  return `${text.slice(0, cutIndexBeforeNumber(text, start.length)).replace(LOOSE_END, "")}…`;
}

/** Truncates display-ready text, and removes its direction controls if the truncation makes them misleading. */
export function truncateDisplayText(text: string, length: number): string {
  const start = truncateWithEllipsis(text, length);
  return start === text || markHidden(start) === start ? start : start.replace(CONTROLS, "");
}

/** Returns the parts that make up a post's excerpt: its truncated text and data, and its first file. */
function excerptParts(content: Content): Content {
  const count = content.length - (readContext(content) === undefined ? 0 : 1);
  const first = content.slice(0, Math.min(count, PARTS_MAX));
  const file = first.filter(parseFilePart).slice(0, 1);
  const others = first.filter((part) => parseFilePart(part) === undefined);
  if (count > PARTS_MAX) others.push({ type: "text", text: "…" });
  const written = others.map((part) => (part.type === "text" ? part.text : JSON.stringify(part.value))).join("\n");
  const start: ContentPart = {
    type: "text",
    text: truncateWithEllipsis(written, EXCERPT_LENGTH).replace(CONTROLS, ""),
  };
  return [...(start.text === written ? others : [start]), ...file];
}

export const buildExcerpt: (content: Content) => PostExcerpt = /* @__PURE__ */ memoized((content: Content) => {
  const parts = toDisplayParts({ body: excerptParts(content) });
  const text = joinPartTexts(parts.filter((part) => part.kind !== "file"));
  // Truncate again, because the placeholders for hidden characters lengthen the text.
  return {
    text: truncateWithEllipsis(text, EXCERPT_LENGTH),
    fileName: parts.find((part) => part.kind === "file")?.name,
  };
});

/** Returns a post's excerpt as a single string, with the file name on its own line. */
export function excerptText(content: Content): string {
  const { text, fileName } = buildExcerpt(content);
  return [text, fileName].filter(Boolean).join("\n");
}
