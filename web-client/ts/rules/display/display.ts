/**
 * What a person sees must be what an export proves. So `displayOf` alone says what a post shows, and the chat, the report and
 * the terminal only draw its result. A list draws `excerptOf`, which applies the same rules to a post's start. Does no I/O.
 */
import { TextMarker } from "../content/hidden.js";
import { tidyProse } from "../content/prose.js";
import { type ContentReading, readContent } from "../content/read.js";
import { joinedText, type ShownPart, shownParts } from "../content/text.js";
import type { Content } from "../types.js";
import { memoized } from "../util/memoized.js";
import { disguisesOf } from "./disguises.js";
import { firstCharacters, shortenedText } from "./excerpt.js";
import { orderMarks } from "./order.js";
import type { Transcript, TranscriptPost } from "./transcript.js";
import type { PostDisplay, PostMark, Quotation } from "./types.js";

/** How many characters of a post its quotation has. */
const QUOTED_LENGTH = 400;

/** What a reader knows about the author of a post. The posts of a `hidden` one are not shown, and so not quoted. */
export type AuthorState = "active" | "retired" | "hidden";

/** Every snapshot of a view has the same content objects, so each is read once. */
export const readingOf: (content: Content) => ContentReading = /* @__PURE__ */ memoized(readContent);

/** What depends only on a post's own content. */
const wordsOf = /* @__PURE__ */ memoized((content: Content) => {
  const reading = readingOf(content);
  const marker = new TextMarker();
  const parts = shownParts(reading, marker);
  // The joined parts are the same characters again, so they get their own budget.
  const joinMarker = new TextMarker();
  const whole = joinedText(parts, joinMarker);
  const marks = disguisesOf(reading, parts, whole, marker).map(
    (disguise): PostMark => ({ kind: "disguise", disguise }),
  );
  return {
    parts,
    whole,
    text: joinedText(
      parts.filter(({ kind }) => kind !== "file"),
      joinMarker,
    ),
    marks,
    isTidied: content.some((part) => part.type === "text" && tidyProse(part.text, marker) !== part.text),
  };
});

/** A quotation that would end in the sentence for a file has all of it. Otherwise "contract.pdf.exe" could be quoted as "contract.pdf…". */
function quotedLengthOf(whole: string, parts: readonly ShownPart[]): number {
  const cut = firstCharacters(whole, QUOTED_LENGTH).length;
  const ends = parts.map(({ kind, text }) => {
    const start = kind === "file" ? whole.lastIndexOf(text, cut - 1) : -1;
    return start < 0 ? cut : start + text.length;
  });
  return Array.from(whole.slice(0, Math.max(cut, ...ends))).length;
}

export const quotedWordsOf: (content: Content) => Pick<Quotation, "text" | "isShortened"> = /* @__PURE__ */ memoized(
  (content: Content) => {
    const { whole, parts } = wordsOf(content);
    const text = shortenedText(whole, quotedLengthOf(whole, parts));
    return { text, isShortened: text !== whole };
  },
);

/** The `text` of `displayOf`. */
export const textOf = (content: Content): string => wordsOf(content).text;

/** Whether harmless characters of a post's text are left out. */
export const isTidied = (content: Content): boolean => wordsOf(content).isTidied;

/** Does the slow part of `displayOf` for one post ahead of time, so that a caller with many posts can pause between them. */
export function prepareDisplay(content: Content): void {
  wordsOf(content);
}

/** Returns what the post at an index of a transcript shows. */
export function displayOf(
  transcript: Transcript,
  index: number,
  stateOf: (post: TranscriptPost) => AuthorState,
): PostDisplay {
  const post = transcript.at(index);
  const { context } = readingOf(post.content);
  const { parts, text, marks: disguises } = wordsOf(post.content);
  const reply = replyOf(transcript, index, context?.replyTo, stateOf);
  return {
    parts,
    text,
    at: context?.at,
    quotation: reply.quotation,
    marks: [...orderMarks(transcript, index, context), ...reply.marks, ...disguises],
    isRetired: stateOf(post) === "retired",
  };
}

function replyOf(
  transcript: Transcript,
  index: number,
  hash: string | undefined,
  stateOf: (post: TranscriptPost) => AuthorState,
): Pick<PostDisplay, "quotation" | "marks"> {
  if (hash === undefined) return { quotation: undefined, marks: [] };
  const target = transcript.indexOf(hash) ?? index;
  if (target >= index) {
    const hasAllAbove = transcript.hasStart && !transcript.isBelowGap(index);
    return { quotation: "not-shown", marks: hasAllAbove ? [{ kind: "stray-reply" }] : [] };
  }
  const post = transcript.at(target);
  if (stateOf(post) === "hidden") return { quotation: "not-shown", marks: [] };
  const name = { hash, author: post.author, number: transcript.numberOf(target) };
  return { quotation: { ...name, ...quotedWordsOf(post.content), isRightAbove: target === index - 1 }, marks: [] };
}
