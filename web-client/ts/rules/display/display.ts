/**
 * Computes how a post is displayed. What a person sees must match what an export proves, so `buildPostDisplay` is the
 * single source of truth, and the chat, the report and the terminal only render its result. Lists render
 * `buildExcerpt`, which applies the same rules to the start of a post. Does no I/O.
 */
import { HiddenTextMarker } from "../content/hidden_text.js";
import { stripHarmlessInvisibles } from "../content/strip_invisible_characters.js";
import { type ParsedContent, readContent } from "../content/read.js";
import { joinPartTexts, type DisplayPart, toDisplayParts } from "../content/text.js";
import type { Content } from "../types.js";
import { memoized } from "../util/memoized.js";
import { detectPostSpoofing } from "./spoofing.js";
import { firstCharacters, truncateDisplayText } from "./excerpt.js";
import { isNoteMarkKind } from "./informational_post_marks.js";
import { postOrderMarks } from "./post_order_warnings.js";
import type { Transcript, TranscriptPost } from "./transcript.js";
import type { MarkReason, PostDisplay, PostMark, Quotation } from "./types.js";

/** The approximate number of characters of a post that its quotation shows. */
const QUOTED_LENGTH = 400;

/**
 * The state of a post's author, as far as the reader knows. Posts by a `hidden` author are neither shown nor quoted.
 */
export type AuthorState = "active" | "retired" | "hidden";

/** A memoised `readContent`. All snapshots of a view share the same content objects, so each is parsed only once. */
export const readContentCached: (content: Content) => ParsedContent = /* @__PURE__ */ memoized(readContent);

/** Computes and caches the parts of a post's display that depend only on its own content. */
const contentDisplay = /* @__PURE__ */ memoized((content: Content) => {
  const reading = readContentCached(content);
  const marker = new HiddenTextMarker();
  const parts = toDisplayParts(reading, marker);
  // The joined text repeats the characters of the parts, so it gets a new `HiddenTextMarker`, with its own work budget
  // for checking text direction controls.
  const joinMarker = new HiddenTextMarker();
  const whole = joinPartTexts(parts, joinMarker);
  const marks = detectPostSpoofing(reading, parts, whole, marker).map(
    (spoofing): MarkReason => ({ kind: "spoofing", spoofing }),
  );
  return {
    parts,
    whole,
    text: joinPartTexts(
      parts.filter(({ kind }) => kind !== "file"),
      joinMarker,
    ),
    marks,
    hasStrippedInvisibles: content.some(
      (part) => part.type === "text" && stripHarmlessInvisibles(part.text, marker) !== part.text,
    ),
  };
});

/**
 * Returns how many characters of a post to quote. A quotation that would end inside a file's description is extended to
 * include all of it, so that "contract.pdf.exe" cannot be quoted as "contract.pdf…".
 */
function quotationLength(whole: string, parts: readonly DisplayPart[]): number {
  const cut = firstCharacters(whole, QUOTED_LENGTH).length;
  const ends = parts.map(({ kind, text }) => {
    const start = kind === "file" ? whole.lastIndexOf(text, cut - 1) : -1;
    return start < 0 ? cut : start + text.length;
  });
  return Array.from(whole.slice(0, Math.max(cut, ...ends))).length;
}

export const quotationText: (content: Content) => Pick<Quotation, "text" | "isShortened"> = /* @__PURE__ */ memoized(
  (content: Content) => {
    const { whole, parts } = contentDisplay(content);
    const text = truncateDisplayText(whole, quotationLength(whole, parts));
    return { text, isShortened: text !== whole };
  },
);

/** Returns a post's display text, the same as the `text` field of `buildPostDisplay`'s result. */
export const displayText = (content: Content): string => contentDisplay(content).text;

/** Returns whether harmless invisible characters are removed from a post's text for display. */
export const hasStrippedInvisibles = (content: Content): boolean => contentDisplay(content).hasStrippedInvisibles;

/**
 * Precomputes and caches the slow part of `buildPostDisplay` for one post, so that a caller with many posts can yield
 * between them.
 */
export function prepareDisplay(content: Content): void {
  contentDisplay(content);
}

/** Returns everything needed to display the post at `index` in a transcript. */
export function buildPostDisplay(
  transcript: Transcript,
  index: number,
  stateOf: (post: TranscriptPost) => AuthorState,
): PostDisplay {
  const post = transcript.at(index);
  const { context } = readContentCached(post.content);
  const { parts, text, marks: spoofingMarks } = contentDisplay(post.content);
  const reply = resolveReply(transcript, index, context?.replyTo, stateOf);
  return {
    parts,
    text,
    at: context?.at,
    quotation: reply.quotation,
    marks: [...postOrderMarks(transcript, index, context), ...reply.marks, ...spoofingMarks].map(toPostMark),
    isRetired: stateOf(post) === "retired",
  };
}

const toPostMark = (reason: MarkReason): PostMark => ({ ...reason, isWarning: !isNoteMarkKind(reason.kind) });

function resolveReply(
  transcript: Transcript,
  index: number,
  hash: string | undefined,
  stateOf: (post: TranscriptPost) => AuthorState,
): { quotation: PostDisplay["quotation"]; marks: MarkReason[] } {
  if (hash === undefined) return { quotation: undefined, marks: [] };
  const target = transcript.indexOf(hash) ?? index;
  if (target >= index) {
    const hasAllAbove = transcript.hasFirstPost && !transcript.isBelowGap(index);
    return { quotation: "not-shown", marks: hasAllAbove ? [{ kind: "stray-reply" }] : [] };
  }
  const post = transcript.at(target);
  if (stateOf(post) === "hidden") return { quotation: "not-shown", marks: [] };
  const name = { hash, author: post.author, number: transcript.postNumber(target) };
  return { quotation: { ...name, ...quotationText(post.content), isRightAbove: target === index - 1 }, marks: [] };
}
