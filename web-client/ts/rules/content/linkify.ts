/**
 * Uses `linkify-it` to find where a URL ends. In "(see https://example.com/a_(b)).", for example, only some of the
 * punctuation belongs to the URL.
 */
import { LinkifyIt } from "linkify-it";

let linkify: LinkifyIt | undefined;

/** Returns the URL at the start of `text`, if there is one. */
export function leadingUrl(text: string): string | undefined {
  return (linkify ??= new LinkifyIt()).matchAtStart(text)?.raw;
}
