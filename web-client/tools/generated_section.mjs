// Writes or checks the generated section between two markers in a Markdown page.

import fs from "node:fs";

/**
 * Replaces the text between `<!-- startMarker NAME -->` and `<!-- endMarker NAME -->` in `page`. With `--check`, fails
 * instead if that text is stale. `isCurrent` compares the old and new text; by default they must be equal.
 * @param {string} page @param {string} name @param {string} text
 * @param {(actual: string, wanted: string) => boolean} [isCurrent]
 */
export function writeSection(page, name, text, isCurrent = (actual, wanted) => actual === wanted) {
  const startMarker = `<!-- begin ${name} -->\n`;
  const endMarker = `\n<!-- end ${name} -->`;
  const content = fs.readFileSync(page, "utf8");
  const from = content.indexOf(startMarker) + startMarker.length;
  const to = content.indexOf(endMarker);
  if (from < startMarker.length || to < from)
    throw new Error(`${page} has no lines "${startMarker.trim()}" and "${endMarker.trim()}"`);
  const actual = content.slice(from, to);
  if (isCurrent(actual, text)) return;
  if (process.argv.includes("--check")) {
    console.error(
      `${page} is not current: run \`cargo xtask docs\`\n--- it says\n${actual}\n--- it should say\n${text}`,
    );
    process.exitCode = 1;
    return;
  }
  fs.writeFileSync(page, content.slice(0, from) + text + content.slice(to));
  console.error(`${page} is written`);
}
