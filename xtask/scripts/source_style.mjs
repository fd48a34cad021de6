// Style checks that rustfmt, Clippy and Biome do not offer. `source_style.test.mjs` runs them on every source file.

/** A line that is part of a comment, or that has one after its code. */
const COMMENT = /^\s*(\/\/|\{?\/\*|\*( |$))|[;,{)\]] \/\/ [^"`]*$/;

/**
 * A comment that cannot be wrapped: a directive for a tool, or a line that is nothing but one long word, such as a URL.
 */
const UNBREAKABLE = /^\s*(\/\/[/!]?|\*) +(oxlint-|@ts-|\S+$)/;

/** A Rust statement such as `let (a, b) = (x, y);`. Matching on a tuple with `let … else` is a different idiom. */
const PACKED_LET = /^ *let \([^=;]*\) =\s*\((?:[^;()]|\([^;()]*\))*,(?:[^;()]|\([^;()]*\))*\);$/gm;

/**
 * Returns a message for each comment line that is wider than the code around it may be.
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
