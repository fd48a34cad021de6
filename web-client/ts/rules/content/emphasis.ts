/**
 * Separates a URL from the Markdown emphasis around it. People and models write `**https://example.org/offer**` even
 * though the chat does not render Markdown. The closing delimiter is not part of that URL, but a real URL can also end
 * in `_` or `*`, so a delimiter ends a URL only if a matching one was opened before it.
 */

const MARK_OR_NEWLINE = /([*_~|])\1*|\n/g;
/** Matches the delimiters at the end of a text. The lookbehind keeps the search linear. */
const ADJACENT_MARKS = /(?<![*_~|])[*_~|]+$/;
/**
 * Captures a run of emphasis delimiters inside a URL. `__init__` and a glob's double star are matched but not captured,
 * so they never close emphasis.
 */
const MARK_IN_URL = /__[a-z]\w*?__|\/\*\*\/|(([*_~|])\2*)/g;

/**
 * Matches the strong emphasis and strikethrough delimiters. They are rare in words and URLs, so they may open and close
 * anywhere and can span lines.
 */
const STRONG = /^(?:\*\*|~~)/;

// Emphasis delimiters other than `**` and `~~` open only at the start of a word, which rules out `snake_case` and
// `^_^`. Chinese and Japanese characters count as word boundaries because those scripts do not use spaces.
const BEFORE_OPENING = /[\s\p{Ps}\p{Pi}"':—*_~|\u3000-\u9fff\uff00-\uffef]/u;
const AFTER_OPENING = /[\p{L}\p{N}\p{Ps}\p{Pi}`*_~|]/u;

/**
 * Matches an emphasis delimiter that is followed by more of the URL, as in `/web/*.html` and `/wiki/東京_大学`. A
 * possessive "'s" does not count as part of the URL.
 */
const INSIDE_URL = /^_\p{L}|^(?![\W_]*'s\b)[!-~]*?[\p{LC}\p{N}]/u;

// These two limits bound the work that hostile text can cause.
const DEPTH_MAX = 4;
const LOOKAHEAD_LENGTH_MAX = 8;

/**
 * Returns whether the delimiter `mark` can open emphasis between the characters `previous` and `next`. `next` is
 * `undefined` if the URL directly follows the delimiter.
 */
function canOpenEmphasis(previous: string, mark: string, next: string | undefined): boolean {
  if (next === undefined) return true;
  return STRONG.test(mark) ? /\S/.test(next) : BEFORE_OPENING.test(previous) && AFTER_OPENING.test(next);
}

/** Returns the emphasis delimiters that are still open at the end of `text`, outermost first. */
function unclosedDelimiters(text: string): string[] {
  let open: string[] = [];
  for (const { 0: mark, index } of text.matchAll(MARK_OR_NEWLINE)) {
    const previous = text[index - 1] ?? " ";
    const opened = open.findIndex((other) => other[0] === mark[0]);
    if (mark === "\n") open = open.filter((other) => STRONG.test(other));
    else if (opened >= 0 && /\S/.test(previous)) open.splice(opened);
    else if (open.length < DEPTH_MAX && canOpenEmphasis(previous, mark, text[index + mark.length])) open.push(mark);
  }
  return open;
}

/**
 * Truncates `word` at the delimiter that closes `mark`, if there is one. In a longer run of the delimiter character,
 * only the end of the run closes the emphasis.
 */
function cutAtClosingDelimiter(word: string, mark: string): string {
  for (const { 1: run, index } of word.matchAll(MARK_IN_URL)) {
    if (!run?.endsWith(mark)) continue;
    const cut = index + run.length - mark.length;
    if (STRONG.test(mark) || !INSIDE_URL.test(word.slice(cut, cut + mark.length + LOOKAHEAD_LENGTH_MAX)))
      return word.slice(0, cut);
  }
  return word;
}

/**
 * Truncates `word` at its first backtick, and at the delimiters that close emphasis opened in `before`, the text that
 * precedes the word. A delimiter that directly precedes the word certainly opens emphasis, but one further away may
 * not, as in `_id https://example.org/a_`. So `shortest` is cut for all of them, and `longest` only for the former.
 */
export function trimClosingEmphasis(word: string, before: string): { shortest: string; longest: string } {
  const code = word.replace(/`.*/, "");
  const open = unclosedDelimiters(before);
  const adjacent: string[] = ADJACENT_MARKS.exec(before)?.[0].match(MARK_OR_NEWLINE) ?? [];
  return {
    shortest: open.reduceRight(cutAtClosingDelimiter, code),
    longest: open.filter((mark) => adjacent.includes(mark)).reduceRight(cutAtClosingDelimiter, code),
  };
}
