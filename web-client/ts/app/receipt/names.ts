/** Names a receipt's parties and its request inside the report's own sentences, where no stranger's text may pose as ours. */
import { userText } from "../report/names.js";
import type { Party } from "./read.js";

/** One short line of Latin letters, without anything that could close our quotation marks or reorder the sentence. */
const QUOTABLE = /^(?:[\p{sc=Latn}\p{Sc}\d.,:;?!%&()/+#@-]|(?<=\S) (?=\S)|(?<=\p{L})['’](?=\p{L})){1,80}$/u;

/** Such as `dana@example.org`, `agent:shop` or `user "auth0|5f7c"`. */
export function partyText({ agent, isDevice, userId }: Party): string {
  if (!isDevice) return agent;
  return userId === undefined ? "an unnamed user" : userText(userId);
}

/** Like {@link partyText}, for the start of a sentence. An address keeps its letters. */
export const partyFirst = (party: Party): string =>
  partyText(party).replace(/^(?:an|user) /, (word) => word.charAt(0).toUpperCase() + word.slice(1));

/** A text is quoted whole or not at all: its start alone could say the opposite. */
export const requestText = (text: string): string => (QUOTABLE.test(text) ? `“${text}”` : "the request below");
