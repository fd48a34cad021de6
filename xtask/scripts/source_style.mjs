// Style checks that rustfmt, Clippy and Biome do not offer. `source_style.test.mjs` runs them on every source file.

/** Matches a comment line, or a line of code with a trailing comment. */
const COMMENT = /^\s*(\/\/|\{?\/\*|\*( |$))|[;,{)\]] \/\/ [^"`]*$/;

/** Matches a comment that cannot be wrapped: a tool directive, or a line with a single long word, such as a URL. */
const UNBREAKABLE = /^\s*(\/\/[/!]?|\*) +(oxlint-|@ts-|\S+$)/;

/**
 * Matches a Rust statement such as `let (a, b) = (x, y);`. Matching on a tuple with `let … else` is a different idiom
 * and is allowed.
 */
const PACKED_LET = /^ *let \([^=;]*\) =\s*\((?:[^;()]|\([^;()]*\))*,(?:[^;()]|\([^;()]*\))*\);$/gm;

/**
 * Returns an error message for each comment line that exceeds the formatter's line width.
 * @param {string} file
 * @param {string} text
 * @param {number} width The formatter's line width, in characters.
 */
export function wideComments(file, text, width) {
  return text.split("\n").flatMap((line, index) => {
    const isTooWide = [...line].length > width && COMMENT.test(line) && !UNBREAKABLE.test(line);
    return isTooWide ? [`${file}:${index + 1}: wrap this comment at ${width} columns`] : [];
  });
}

/**
 * Returns a message for each Rust statement that binds several variables through a tuple literal.
 * @param {string} file
 * @param {string} text
 */
export function packedLets(file, text) {
  return [...text.matchAll(PACKED_LET)].map(({ index }) => {
    const line = text.slice(0, index).split("\n").length;
    return `${file}:${line}: bind each variable in its own \`let\` statement`;
  });
}
