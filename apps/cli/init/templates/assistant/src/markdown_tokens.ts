// Parses Markdown into the flat list of tokens that `Markdown.tsx` renders, and corrects markdown-it's detection of
// where a link ends.

import MarkdownIt, { type Token } from "markdown-it";

const parser = new MarkdownIt({ linkify: true });

/**
 * Matches what ends a URL: whitespace, CJK commas and full stops, `**` and `~~`. The last two are rare in URLs, except
 * for a `**` glob before a slash, which does not match.
 */
const URL_END = /[\s、。，]|\*\*(?!\/)|~~/;
/** Matches a trailing `*` or `_`, which could either close emphasis or be part of the URL. */
const AMBIGUOUS_END = /[*_][^\p{L}\p{N}]*$/u;
/** Matches a name such as `__init__`, whose underscores do not close emphasis. */
const PYTHON_NAME = /__[a-z]\w*?__/g;
/** Matches an underscore that is not an emphasis marker, as in `^_^`, `-_-`, `>_<` or `@_ann`. */
const STRAY_UNDERSCORE = /(?<=[-^])_[-^]|_<\s|(?<=@)_/y;

/**
 * Matches text that visibly ends a URL even if a word follows: a bracket, a quote, full-width punctuation or East Asian
 * script.
 */
const CLEAR_END =
  /^[.:;!?]*[,"'<>—…、。，！？：；\p{Ps}\p{Pe}\p{Pi}\p{Pf}\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}]/u;
/**
 * Matches text that has a letter or digit before the next visible space, and so appears to continue a URL. A hair
 * space, for example, is not visible.
 */
const MORE_OF_URL = /^[^ \t\xa0\u3000]*[\p{L}\p{N}]/u;

// markdown-it detects URLs in two passes: before parsing emphasis, and afterwards in the remaining text. The first pass
// would swallow the closing marker of `_https://example.org/offer_`, so ambiguous URLs are left to the second.
const matchAtStart = parser.linkify.matchAtStart.bind(parser.linkify);
parser.linkify.matchAtStart = (text) => {
  const [word] = text.split(URL_END, 1);
  return AMBIGUOUS_END.test(word.replace(PYTHON_NAME, "name").slice(-8)) ? null : matchAtStart(word);
};

// A stray underscore must not open emphasis, because the trailing `_` of a later URL would be mistaken for the closing
// marker.
parser.inline.ruler.before("emphasis", "stray_underscore", (state, silent) => {
  STRAY_UNDERSCORE.lastIndex = state.pos;
  if (!STRAY_UNDERSCORE.test(state.src)) return false;
  if (!silent) state.pending += "_";
  state.pos++;
  return true;
});

/**
 * Parses Markdown into a flat list of opening, closing and leaf tokens. Tokens with `hidden` set must not be rendered.
 */
export function parseMarkdown(text: string): Token[] {
  const tokens = parser.parse(text, {}).flatMap((token) => (token.type === "inline" ? (token.children ?? []) : token));
  let opening = 0;
  for (const [index, token] of tokens.entries()) {
    if (token.type === "link_open") opening = index;
    if (token.type !== "link_close") continue;
    // Do not render a link whose URL runs straight into the following text. A link to `https://bank.ex` followed by
    // `ample/login` would look like a link to a longer URL.
    const showsUrl = /^https?:\/\//i.test(tokens.slice(opening, index).map(textOf).join(""));
    if (showsUrl && continuesWord(tokens, index + 1)) tokens[opening].hidden = token.hidden = true;
  }
  return tokens;
}

// oxlint-disable-next-line conclave/no-raw-content -- This is the content of a token, and not of a post.
const textOf = ({ content }: Token) => content;

/** Returns whether the tokens from `start` onwards would appear to continue the preceding word when rendered. */
function continuesWord(tokens: Token[], start: number) {
  let rest = "";
  for (let index = start; index < tokens.length; index++) {
    const token = tokens[index];
    if (token.block || token.tag === "br") break;
    rest += textOf(token);
    if (MORE_OF_URL.test(textOf(token))) break;
  }
  return MORE_OF_URL.test(rest) && !CLEAR_END.test(rest);
}
