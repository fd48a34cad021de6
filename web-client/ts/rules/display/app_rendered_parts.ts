/**
 * Decides which parts of a post are passed to the app's own callbacks. Only the app knows what its data parts mean, so
 * it can render them or describe them in words. It can also format text parts. Does no I/O.
 */
import { readContext, parseFilePart } from "../content/read.js";
import type { Content, JsonValue } from "../types.js";
import { quotationText, displayText } from "./display.js";
import { buildExcerpt } from "./excerpt.js";
import type { PostDisplay, Quotation } from "./types.js";

/**
 * The number of leading parts of a post that can be passed to the app. A stranger's post can have a thousand parts, and
 * must not trigger the app's code for each of them.
 */
const PARTS_MAX = 12;

type WithContent = { readonly content: Content };

/** An app's callback that describes a data part in words, or returns `undefined` if it has no description. */
type DataDescriber = (data: JsonValue) => string | undefined;

function dataAt(content: Content, index: number): JsonValue | undefined {
  const part = content[index];
  if (index >= PARTS_MAX || part?.type !== "data" || parseFilePart(part) !== undefined) return undefined;
  return index === content.length - 1 && readContext(content) !== undefined ? undefined : part.value;
}

/**
 * Returns whether a post has been flagged for spoofing, such as hidden or look-alike characters. The app may not render
 * any part of such a post, because its rendering might not reveal them.
 */
const hasSpoofing = ({ marks }: Pick<PostDisplay, "marks">): boolean => marks.some(({ kind }) => kind === "spoofing");

/** Returns the value of the data part at `index`, or `undefined` if the app is not allowed to render it. */
export function renderableData(post: WithContent & Pick<PostDisplay, "marks">, index: number): JsonValue | undefined {
  return hasSpoofing(post) ? undefined : dataAt(post.content, index);
}

/** Returns the text of the text part at `index`, or `undefined` if the app is not allowed to render it. */
export function renderableText(post: Pick<PostDisplay, "parts" | "marks">, index: number): string | undefined {
  const part = post.parts[index];
  return index < PARTS_MAX && part?.kind === "text" && !hasSpoofing(post) ? part.text : undefined;
}

/**
 * Replaces data parts with the app's descriptions of them. A description may repeat a stranger's words, so it becomes a
 * text part and goes through the same checks as any other text.
 */
function withDataDescriptions(content: Content, describe: DataDescriber): Content {
  const parts = content.map((part, index) => {
    const data = dataAt(content, index);
    const text = data === undefined ? undefined : describe(data);
    return text === undefined ? part : ({ type: "text", text } as const);
  });
  // Return the same array if nothing changed, because display results are cached by its identity.
  return parts.every((part, index) => part === content[index]) ? content : parts;
}

/** Returns a post's text, with the app's descriptions in place of its data parts. */
export const textWithDescriptions = ({ content }: WithContent, describe: DataDescriber): string =>
  displayText(withDataDescriptions(content, describe));

/** Returns the text of a post's excerpt, with the app's descriptions in place of its data parts. */
export const excerptWithDescriptions = ({ content }: WithContent, describe: DataDescriber): string =>
  buildExcerpt(withDataDescriptions(content, describe)).text;

/** Returns a post's quotation, with the app's descriptions in place of its data parts. */
export function quotationWithDescriptions(
  post: WithContent,
  describe: DataDescriber,
): Pick<Quotation, "text" | "isShortened"> {
  return quotationText(withDataDescriptions(post.content, describe));
}
