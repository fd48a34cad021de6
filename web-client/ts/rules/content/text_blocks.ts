/**
 * Splits long text into blocks that are rendered separately. Browsers take quadratic time to lay out an element whose
 * text changes direction often, which can mean seconds for a single post.
 */
import { LINE_LENGTH_MAX } from "./direction_controls.js";

/** The maximum length up to which whole lines are combined into one block. */
export const BLOCK_LENGTH = 1_000;

/** A regex fragment that matches a position where text can be cut without splitting a number such as "-15 000.50". */
export const OUTSIDE_NUMBER = String.raw`(?!(?<=\p{N})[\p{P}\p{Zs}]?\p{N}|(?<=\p{N}[\p{P}\p{Zs}]|[-−.])\p{N})`;

/**
 * Matches the next block of a long text. A cut is visible as a line break, so the alternatives are ordered from least
 * to most disruptive.
 */
const BLOCK = /* @__PURE__ */ new RegExp(
  [
    String.raw`.{1,${BLOCK_LENGTH}}(?:$|\n)`,
    String.raw`[^\n]{1,${LINE_LENGTH_MAX + 1}}(?:$|\n)`,
    // Prefer to cut before a letter, where the visual order of the rest does not depend on the preceding text.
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
 * Splits display-ready text into blocks whose concatenation is the original text. A line is split only if it is longer
 * than 2,000 characters. Render each block in its own block element with `content-visibility: auto`, inside one element
 * with `dir="auto"`. Rendered in a single element, 30 KB of hostile text can freeze a page for seconds.
 */
export function splitIntoBlocks(text: string): string[] {
  return text.length <= BLOCK_LENGTH ? [text] : (text.match(BLOCK) ?? []);
}
