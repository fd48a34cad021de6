/** In "(see https://example.com/a_(b)).", only some of the punctuation belongs to the address. This file asks `linkify-it` where it ends. */
import { LinkifyIt } from "linkify-it";

let linkify: LinkifyIt | undefined;

/** Returns the URL with which a text begins. */
export function leadingUrl(text: string): string | undefined {
  return (linkify ??= new LinkifyIt()).matchAtStart(text)?.raw;
}
