/**
 * Only an app knows what its data parts mean, so it may draw them, or put them into words. It may also format text parts.
 * This file decides which parts it gets. Does no I/O.
 */
import { readContext, readFile } from "../content/read.js";
import type { Content, JsonValue } from "../types.js";
import { quotedWordsOf, textOf } from "./display.js";
import { excerptOf } from "./excerpt.js";
import type { PostDisplay, Quotation } from "./types.js";

/** A stranger's post can have a thousand parts, and must not run the app's code for each. */
const PARTS_MAX = 12;

type WithContent = { readonly content: Content };

/** Returns the app's words for a data part, if it has some. */
type Describe = (data: JsonValue) => string | undefined;

function dataAt(content: Content, index: number): JsonValue | undefined {
  const part = content[index];
  if (index >= PARTS_MAX || part?.type !== "data" || readFile(part) !== undefined) return undefined;
  return index === content.length - 1 && readContext(content) !== undefined ? undefined : part.value;
}

/** The app draws no part of such a post, because it could leave hidden or look-alike characters unmarked. */
const hasDisguise = ({ marks }: Pick<PostDisplay, "marks">): boolean => marks.some(({ kind }) => kind === "disguise");

/** Returns the value of a data part, if the app may draw it. */
export function drawableData(post: WithContent & Pick<PostDisplay, "marks">, index: number): JsonValue | undefined {
  return hasDisguise(post) ? undefined : dataAt(post.content, index);
}

/** Returns the text of a text part, if the app may draw it. */
export function drawableText(post: Pick<PostDisplay, "parts" | "marks">, index: number): string | undefined {
  const part = post.parts[index];
  return index < PARTS_MAX && part?.kind === "text" && !hasDisguise(post) ? part.text : undefined;
}

/** The app's words may repeat a stranger's, so they become text parts, and pass the rules for those. */
function described(content: Content, describe: Describe): Content {
  const parts = content.map((part, index) => {
    const data = dataAt(content, index);
    const text = data === undefined ? undefined : describe(data);
    return text === undefined ? part : ({ type: "text", text } as const);
  });
  // The results for an unchanged content are cached.
  return parts.every((part, index) => part === content[index]) ? content : parts;
}

/** The text of a post, with the app's words in place of its data. */
export const describedText = ({ content }: WithContent, describe: Describe): string =>
  textOf(described(content, describe));

/** The text of a post's excerpt, with the app's words in place of its data. */
export const describedExcerpt = ({ content }: WithContent, describe: Describe): string =>
  excerptOf(described(content, describe)).text;

/** The quotation of a post, with the app's words in place of its data. */
export function describedQuotation(post: WithContent, describe: Describe): Pick<Quotation, "text" | "isShortened"> {
  return quotedWordsOf(described(post.content, describe));
}
