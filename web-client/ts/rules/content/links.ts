/**
 * Finds the links in display-ready text. A link must lead where the reader expects, so its text is always its full URL,
 * and a URL that could be misread stays plain text. Start at `splitIntoLinkedBlocks`.
 */
import { splitIntoBlocks } from "./text_blocks.js";
import { RIGHT_TO_LEFT } from "./direction_controls.js";
import { trimClosingEmphasis } from "./emphasis.js";
import { leadingUrl } from "./linkify.js";

/**
 * The maximum number of URLs per post that can become links. Each link is a DOM element, and a post could contain
 * 3,000.
 */
export const LINKS_MAX = 128;
const URL_LENGTH_MAX = 2_000;
/** How many characters before a URL are searched for an opening emphasis delimiter. */
const LOOKBEHIND_LENGTH_MAX = 500;

/** A run of plain text, or a link whose text is also its target. */
export interface TextRun {
  readonly text: string;
  readonly isLink: boolean;
}

interface Span {
  readonly start: number;
  readonly end: number;
}

/**
 * Space characters that a reader may not see as a gap: the narrow spaces, and the Ogham space, which is displayed as a
 * dash.
 */
const THIN = String.raw`\u1680\u2006\u2008-\u200a\u202f\u205f`;

/**
 * Matches a possible URL, from its scheme to the next visible space, or to a comma or full stop in scripts that do not
 * use spaces.
 */
const CANDIDATE = /* @__PURE__ */ new RegExp(String.raw`(?<![a-z\d])https?://(?:[^\s、。，]|[${THIN}])+`, "gi");
/**
 * Matches text that visibly ends a URL even if a word follows: a bracket, a quote, full-width punctuation or East Asian
 * text, after any closing emphasis or punctuation. This is an allowlist because too many characters are invisible or
 * resemble a dot or a hyphen.
 */
const CLEAR_END =
  /^[*_~|`.:;!?]*[,"'<>—…！？：；\p{Ps}\p{Pe}\p{Pi}\p{Pf}\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}]/u;
/**
 * Matches text after a link that could be the rest of its path or query: an opening bracket, or a closing bracket, a
 * quote, a comparison or an apostrophe that is followed by more of a URL.
 */
const MORE_OF_PATH =
  /^[.,:;!?]*[*_]?(?:[([{]|["<>]=?[a-z\d]|(?:[)\]}]|['’](?!s(?![\w/-])))(?!\(http)[!-~]*?[\p{LC}\d/%&=#])/iu;
/** Matches a URL that continues after its host. A host name cannot end in a bracket or an emphasis marker. */
const HAS_PATH = /\/\/.*[/?#]/;
/**
 * Matches a URL with a user name that can pose as the host, as in "https://bank.example@evil.example", or with "⟨",
 * which starts the placeholder for a hidden character.
 */
const SPOOFED_HOST = /^https?:\/\/[^/?#]*@|⟨/i;
/**
 * Matches characters that make a URL easy to misread. Right-to-left letters can move the path to where the host should
 * be, ignorable characters are invisible, and browsers treat a backslash as a slash.
 */
const MISREAD = /* @__PURE__ */ new RegExp(String.raw`[${RIGHT_TO_LEFT}\p{DI}\\]`, "u");
const ASCII_HOST = /^https?:\/\/([a-z\d.-]+|\[[a-f\d:]+\])(?:[:/?#]|$)/i;

/**
 * Returns whether a browser would open exactly the host that is written in `url`. Browsers rewrite some hosts, such as
 * "0x7f.1" or one with a Cyrillic "а".
 */
function isHostParsedAsWritten(url: string): boolean {
  try {
    return new URL(url).hostname === ASCII_HOST.exec(url)?.[1]?.toLowerCase();
  } catch {
    // Expected: `new URL` throws a TypeError for an invalid host, which no browser would open.
    return false;
  }
}

/** Returns whether a reader could mistake `rest`, which follows a link without a visible space, for part of its URL. */
function continuesUrl(rest: string): boolean {
  return /[\p{L}\p{N}]/u.test(rest) && !CLEAR_END.test(rest);
}

function findLinks(text: string, limit: number): Span[] {
  const candidates = [...text.matchAll(CANDIDATE)].slice(0, limit);
  return candidates.flatMap(({ 0: candidate, index }) => {
    if (candidate.length > URL_LENGTH_MAX || SPOOFED_HOST.test(candidate)) return [];
    const before = text.slice(Math.max(index - LOOKBEHIND_LENGTH_MAX, 0), index);
    const { shortest, longest } = trimClosingEmphasis(candidate, before);
    const url = leadingUrl(shortest);
    if (url === undefined || MISREAD.test(url) || !isHostParsedAsWritten(url)) return [];
    const rest = candidate.slice(url.length);
    if (continuesUrl(rest)) return [];
    // A link that ends too early opens another page, so a URL whose end is in doubt stays text.
    if (HAS_PATH.test(url) && (MORE_OF_PATH.test(rest) || leadingUrl(longest) !== url)) return [];
    return [{ start: index, end: index + url.length }];
  });
}

/**
 * Splits `text` into blocks with `splitIntoBlocks`, and each block into runs of links and plain text. Only the first
 * `limit` URLs can become links, and a URL that crosses a block boundary stays plain text.
 */
export function splitIntoLinkedBlocks(text: string, limit: number): TextRun[][] {
  const links = findLinks(text, limit);
  let at = 0;
  return splitIntoBlocks(text).map((block) => {
    const blockEnd = at + block.length;
    const runs: TextRun[] = [];
    const runTo = (end: number, isLink: boolean): void => {
      if (end > at) runs.push({ text: text.slice(at, end), isLink });
      at = end;
    };
    for (const link of links.filter(({ start, end }) => start >= at && end <= blockEnd)) {
      runTo(link.start, false);
      runTo(link.end, true);
    }
    runTo(blockEnd, false);
    return runs;
  });
}
