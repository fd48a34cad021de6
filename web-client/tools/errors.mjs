// Generates the tables of error codes in docs/errors.md.
//
//     node web-client/tools/errors.mjs            writes the tables
//     node web-client/tools/errors.mjs --check    fails when they are stale, or when there are too many codes
//
// The text comes from the comment above each code in ts/rules/error_codes.ts: when the error occurs, then `Retryable:`
// or `Final:`, then what to do. Retryable means that the same call, with the same arguments, can succeed later.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { writeSection } from "./generated_section.mjs";

const root = fileURLToPath(new URL("../../", import.meta.url));
const source = fs.readFileSync(path.join(root, "web-client/ts/rules/error_codes.ts"), "utf8");

/** The maximum number of error codes, so that a caller can read them all on one page. */
const CODES_MAX = 55;

const COMMENT = String.raw`/\*\*((?:[^*]|\*(?!/))*)\*/`;
/**
 * Converts a comment to a table cell: one line, links replaced by their names, `|` escaped.
 * @param {string} comment
 */
const toTableCell = (comment) =>
  comment
    .replace(/^\s*\*\s?/gm, "")
    .replace(/\{@link (\w+)\}/g, "`$1`")
    .replaceAll("|", "\\|")
    .replace(/\s+/g, " ")
    .trim();

/** @type {string[]} */
const problems = [];

/**
 * Formats the table row for an error code: the code, when it occurs, whether it is retryable, and what to do.
 * @param {string} code
 * @param {string} comment
 */
function formatRow(code, comment) {
  const text = toTableCell(comment);
  const match = /^(.*?)\s*\b(Retryable|Final):\s*(.+)$/.exec(text);
  if (!match) {
    problems.push(
      `\`${code}\`: say after what it means \`Retryable:\` or \`Final:\`, and what to do; it says "${text}"`,
    );
    return `| \`${code}\` | ${text} | | |`;
  }
  const [, when, kind, advice] = match;
  return `| \`${code}\` | ${when} | ${kind === "Retryable" ? "yes" : "no"} | ${advice[0].toUpperCase()}${advice.slice(1)} |`;
}

const [union = ""] = /(?<=export type ErrorCode =).*?";\n/s.exec(source) ?? [];
const sections = union
  .split(/^ *\/\/ /m)
  .slice(1)
  .map((section) => {
    const members = section.matchAll(new RegExp(String.raw`(?:${COMMENT}\s*)?\| "([a-z-]+)"`, "g"));
    const rows = Array.from(members, ([, comment = "", code]) => formatRow(code, comment));
    const [title] = section.split("\n");
    return `## ${title}\n\n| code | when | retryable | what to do |\n|---|---|---|---|\n${rows.join("\n")}`;
  });

const count = union.match(/^ *\| "/gm)?.length ?? 0;
if (count === 0 || count > CODES_MAX) problems.push(`ErrorCode has ${count} codes, and may have 1 to ${CODES_MAX}`);

for (const problem of problems) console.error(problem);
if (problems.length > 0) process.exitCode = 1;
writeSection(path.join(root, "docs/errors.md"), "errors", sections.join("\n\n"));
