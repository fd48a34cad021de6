// Writes or checks the generated section between two markers in a Markdown page.

import fs from "node:fs";

/**
 * Replaces the text between `<!-- begin NAME -->` and `<!-- end NAME -->` in `page`. With `--check`, fails instead if
 * that text is stale. `isCurrent` compares the old and new text; by default they must be equal.
 * @param {string} page @param {string} name @param {string} text
 * @param {(held: string, wanted: string) => boolean} [isCurrent]
 */
export function put(page, name, text, isCurrent = (held, wanted) => held === wanted) {
  const begin = `<!-- begin ${name} -->\n`;
  const end = `\n<!-- end ${name} -->`;
  const content = fs.readFileSync(page, "utf8");
  const from = content.indexOf(begin) + begin.length;
  const to = content.indexOf(end);
  if (from < begin.length || to < from) throw new Error(`${page} has no lines "${begin.trim()}" and "${end.trim()}"`);
  const held = content.slice(from, to);
  if (isCurrent(held, text)) return;
  if (process.argv.includes("--check")) {
    console.error(`${page} is not current: run \`cargo xtask docs\`\n--- it says\n${held}\n--- it should say\n${text}`);
    process.exitCode = 1;
    return;
  }
  fs.writeFileSync(page, content.slice(0, from) + text + content.slice(to));
  console.error(`${page} is written`);
}
