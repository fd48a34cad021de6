/**
 * Uses `linkify-it` to find where a URL ends. In "(see https://example.com/a_(b)).", for example, only some of the
 * punctuation belongs to the URL.
 */
import { LinkifyIt } from "linkify-it";

/**
 * Matches sentence punctuation at the end of a URL. `linkify-it` keeps a final colon, and drops only the last character
 * of a run such as "?!". The lookbehind keeps the search linear.
 */
const TRAILING_PUNCTUATION = /(?<![.,:;!?])[.,:;!?]+$/;

let linkify: LinkifyIt | undefined;

/** Returns the URL at the start of `text`, if there is one. */
export function leadingUrl(text: string): string | undefined {
  return (linkify ??= new LinkifyIt()).matchAtStart(text)?.raw.replace(TRAILING_PUNCTUATION, "");
}
