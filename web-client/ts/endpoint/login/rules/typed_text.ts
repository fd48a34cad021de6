/** Recognises the posts that a person could have typed into a message field. Does no I/O. */
import type { Content } from "../../../rules/types.js";

/** Returns the text of a post that is one text part, unless it replies to a post, as a card's button does. */
export function typedTextOf(body: Content, isReply: boolean): string | undefined {
  const [part] = body;
  // The engine has not validated the parts yet.
  const isText = body.length === 1 && part?.type === "text" && typeof part.text === "string";
  return isText && !isReply ? part.text : undefined;
}
