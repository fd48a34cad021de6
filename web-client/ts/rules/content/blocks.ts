/**
 * A browser needs quadratic time to lay out an element whose text often changes its direction: seconds for one post. So a page draws a long
 * text in blocks. This file cuts them.
 */
import { LINE_LENGTH_MAX } from "./direction.js";

/** Whole lines are joined up to this length. */
export const BLOCK_LENGTH = 1_000;

/** A pattern for a position at which a cut changes no number, such as "-15 000.50". */
export const OUTSIDE_NUMBER = String.raw`(?!(?<=\p{N})[\p{P}\p{Zs}]?\p{N}|(?<=\p{N}[\p{P}\p{Zs}]|[-−.])\p{N})`;

/** A cut shows as a line break. The first pattern that matches changes the least. */
const BLOCK = /* @__PURE__ */ new RegExp(
  [
    String.raw`.{1,${BLOCK_LENGTH}}(?:$|\n)`,
    String.raw`[^\n]{1,${LINE_LENGTH_MAX + 1}}(?:$|\n)`,
    // Before a letter, the order of what follows does not depend on what stands above.
    ...[
      String.raw`[.!?] (?=\p{L})`,
      String.raw` (?=\p{L})`,
      String.raw`(?=\p{L})`,
      ` ${OUTSIDE_NUMBER}`,
      OUTSIDE_NUMBER,
      " ",
      "",
    ].map((end) => `.{${BLOCK_LENGTH / 2},${BLOCK_LENGTH}}${end}`),
  ].join("|"),
  "gsu",
);

/**
 * Cuts a text that is ready to show into blocks, which together are that text. Only a line of more than 2,000 characters is cut inside.
 * Put each into its own block element with `content-visibility: auto`, inside one element with `dir="auto"`. In a single element,
 * a hostile text of 30 KB can stop a page for seconds.
 */
export function textBlocks(text: string): string[] {
  return text.length <= BLOCK_LENGTH ? [text] : (text.match(BLOCK) ?? []);
}
