// Parses Markdown into the flat list of tokens that `Markdown.tsx` renders. The text is signed, so this file reveals
// whatever Markdown would normally hide. It also corrects markdown-it's detection of where a link ends.

import MarkdownIt, { type Token } from "markdown-it";

// Link reference definitions would render as nothing, so they stay text. URLs are kept exactly as they were written.
const parser = new MarkdownIt({ linkify: true }).disable("reference");
parser.normalizeLink = parser.normalizeLinkText = (url) => url;

/** Matches whitespace, and the punctuation that Markdown uses as syntax. */
const SYNTAX = /[\s*_~`#>+=|:.!<"'()[\]\\-]/g;

/**
 * Matches what ends a URL: whitespace, CJK commas and full stops, `**` and `~~`. The last two are rare in URLs, except
 * for a `**` glob before a slash, which does not match.
 */
const URL_END = /[\s、。，]|\*\*(?!\/)|~~/;
/** Matches sentence punctuation at the end of a URL. The lookbehind keeps the search linear. */
const TRAILING_PUNCTUATION = /(?<![.,:;!?])[.,:;!?]+$/;
/** Matches a trailing `*` or `_`, which could either close emphasis or be part of the URL. */
const AMBIGUOUS_END = /[*_][^\p{L}\p{N}]*$/u;
/** Matches a name such as `__init__`, whose underscores do not close emphasis. */
const PYTHON_NAME = /__[a-z]\w*?__/g;
/** Matches an underscore that is not an emphasis marker, as in `^_^`, `-_-`, `>_<` or `@_ann`. */
const STRAY_UNDERSCORE = /(?<=[-^])_(?=[-^])|_(?=<\s)|(?<=@)_/y;
/** Matches `*` or `**` between two operands, as in `2*3*4`. Bold text in scripts without spaces does not match. */
const OPERATOR = /(?<=[\p{L}\p{N})\]])\*(?=[\p{L}\p{N}(])|(?<=[\p{LC}\p{N})\]])\*\*(?=[\p{LC}\p{N}(])/uy;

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
/**
 * Matches text after a link that could be the rest of its path or query: an emphasis marker, an opening bracket, or a
 * closing bracket, a quote, a comparison or an apostrophe that is followed by more of a URL.
 */
const MORE_OF_PATH =
  /^[.,:;!?]*(?:[*_~([{]|["<>]=?[a-z\d]|(?:[)\]}]|['’](?!s(?![\w/-])))(?!\(http)[!-~]*?[\p{LC}\d/%&=#])/iu;
/** Matches a URL that continues after its host. A host name cannot end in a bracket or an emphasis marker. */
const HAS_PATH = /\/\/.*[/?#]/;
const EMPHASIS_TAGS = ["em", "strong", "s"];
/** How many tokens on each side of a link are examined to decide where it ends. */
const NEARBY_TOKENS_MAX = 16;

// markdown-it detects URLs in two passes: before parsing emphasis, and afterwards in the remaining text. The first pass
// would swallow the closing marker of `_https://example.org/offer_`, so ambiguous URLs are left to the second.
const matchAtStart = parser.linkify.matchAtStart.bind(parser.linkify);
parser.linkify.matchAtStart = (text) => {
  const [word] = text.split(URL_END, 1);
  return AMBIGUOUS_END.test(word.replace(PYTHON_NAME, "name").slice(-8)) ? null : matchAtStart(word);
};

// Both passes measure a URL with `testSchemaAt`, which would include a final colon, or the "?" of a final "?!".
const testSchemaAt = parser.linkify.testSchemaAt.bind(parser.linkify);
parser.linkify.testSchemaAt = (text, schema, start) =>
  text.slice(start, start + testSchemaAt(text, schema, start)).replace(TRAILING_PUNCTUATION, "").length;

// A stray underscore must not open emphasis, because the trailing `_` of a later URL would be mistaken for the closing
// marker.
addLiteralTextRule("stray_underscore", STRAY_UNDERSCORE);
addLiteralTextRule("operator", OPERATOR);

/** Adds a parser rule that keeps whatever the sticky `pattern` matches from being read as an emphasis marker. */
function addLiteralTextRule(name: string, pattern: RegExp) {
  parser.inline.ruler.before("emphasis", name, (state, silent) => {
    pattern.lastIndex = state.pos;
    const match = pattern.exec(state.src)?.[0];
    if (!match) return false;
    if (!silent) state.pending += match;
    state.pos += match.length;
    return true;
  });
}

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
    const showsUrl = /^https?:\/\//i.test(tokens.slice(opening, index).map(tokenText).join(""));
    if (showsUrl && (continuesWord(tokens, index + 1) || mayBeCut(tokens, opening, index)))
      tokens[opening].hidden = token.hidden = true;
  }
  return addDetailTokens(tokens);
}

/**
 * Adds `detail` tokens that show the info string of each code block, and the URL and title of each link and image.
 */
function addDetailTokens(tokens: Token[]): Token[] {
  let opening: Token | undefined;
  return tokens.flatMap((token, index) => {
    if (token.type === "fence" && token.info) return [detailToken(token.info), token];
    if (token.type === "image") return [token, detailToken(` (${linkTarget(token)})`)];
    if (token.type === "link_open") opening = token;
    // The text of an automatic link is already its URL.
    if (token.type !== "link_close" || !opening || opening.info === "auto") return token;
    const target = linkTarget(opening);
    const repeatsText = tokens[index - 2] === opening && tokenText(tokens[index - 1]) === target;
    return [token, detailToken(` (${target})`, repeatsText)];
  });
}

const linkTarget = ({ attrs }: Token) =>
  (attrs ?? []).flatMap(([name, value]) => (name === "alt" ? [] : value)).join(" ");

function detailToken(content: string, hidden = false): Token {
  return Object.assign(new MarkdownIt.Token("detail", "", 0), { content, hidden });
}

/**
 * Returns whether the tokens contain all of `text` apart from its syntax. The parser drops table cells beyond the last
 * column, for example, and text that is nested too deeply.
 */
export function isLossless(text: string, tokens: Token[]): boolean {
  const stripSyntax = (source: string) => parser.utils.unescapeAll(source).replace(SYNTAX, "");
  // A list item's `info` is its number.
  const shown = tokens.map((token) => (token.type === "list_item_open" ? token.info : tokenText(token)));
  return stripSyntax(shown.join("")) === stripSyntax(text);
}

// oxlint-disable-next-line conclave/no-raw-content -- This is the content of a token, and not of a post.
const tokenText = ({ content }: Token) => content;

/** Returns whether the tokens from `start` onwards would appear to continue the preceding word when rendered. */
function continuesWord(tokens: Token[], start: number) {
  let rest = "";
  for (let index = start; index < tokens.length; index++) {
    const token = tokens[index];
    if (token.block || token.tag === "br") break;
    rest += tokenText(token);
    if (MORE_OF_URL.test(tokenText(token))) break;
  }
  return MORE_OF_URL.test(rest) && !CLEAR_END.test(rest);
}

/**
 * Returns whether the automatic link between two tokens could have lost the end of its address, as in
 * `_id https://example.org/a_`. Only emphasis that opens directly before a URL certainly closes after it.
 */
function mayBeCut(tokens: Token[], opening: number, closing: number) {
  if (tokens[opening].markup !== "linkify" || !HAS_PATH.test(linkTarget(tokens[opening]))) return false;
  const isEmphasis = ({ tag }: Token) => EMPHASIS_TAGS.includes(tag);
  const isVisible = (token: Token) => token.type !== "text" || tokenText(token) !== "";
  const before = tokens.slice(Math.max(opening - NEARBY_TOKENS_MAX, 0), opening).filter(isVisible);
  let rest = "";
  for (const token of tokens.slice(closing + 1, closing + NEARBY_TOKENS_MAX)) {
    if (token.block || token.tag === "br") break;
    const adjacent = before.at(-1);
    if (token.nesting < 0 && adjacent?.nesting === 1 && adjacent.tag === token.tag) before.pop();
    else rest += isEmphasis(token) ? token.markup : tokenText(token);
  }
  return MORE_OF_PATH.test(rest);
}
