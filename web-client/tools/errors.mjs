// Generates the tables of error codes in docs/errors.md.
//
//     node web-client/tools/errors.mjs            writes the tables
//     node web-client/tools/errors.mjs --check    fails when they are stale
//
// The text comes from the comment above each code in ts/rules/error_codes.ts: when the error occurs, then `Retryable:` or
// `Final:`, then what to do. Retryable means that the same call, with the same arguments, can succeed later.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { put } from "./generated.mjs";

const root = fileURLToPath(new URL("../../", import.meta.url));
const source = ["errors.ts", "error_codes.ts"]
  .map((name) => fs.readFileSync(path.join(root, "web-client/ts/rules", name), "utf8"))
  .join("\n");

const COMMENT = String.raw`/\*\*((?:[^*]|\*(?!/))*)\*/`;
/**
 * Converts a comment to a table cell: one line, links replaced by their names, `|` escaped.
 * @param {string} comment
 */
const prose = (comment) =>
  comment
    .replace(/^\s*\*\s?/gm, "")
    .replace(/\{@link (\w+)\}/g, "`$1`")
    .replaceAll("|", "\\|")
    .replace(/\s+/g, " ")
    .trim();

/** @type {string[]} */
const problems = [];

/**
 * Formats a row: the code, when it occurs, whether it is retryable, what to do.
 * @param {string} code @param {string} comment
 */
function row(code, comment) {
  const text = prose(comment);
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

/** Each error class, with the name of its code union and its description. */
const classes = [
  ...source.matchAll(new RegExp(String.raw`${COMMENT}\s*export class (\w+) extends ConclaveError<(\w+)>`, "g")),
].map(([, comment, name, union]) => ({ name, union, about: prose(comment) }));

const sections = classes.map(({ name, union, about }) => {
  // Comments may contain semicolons, so read the union one member at a time.
  const start = source.indexOf(`export type ${union} =`);
  const codes = [];
  const next = new RegExp(String.raw`\s*(?:${COMMENT}\s*)?\|?\s*"([a-z-]+)"`, "y");
  next.lastIndex = start + `export type ${union} =`.length;
  for (let match = next.exec(source); match; match = next.exec(source)) codes.push(row(match[2], match[1] ?? ""));
  if (start < 0 || codes.length === 0) problems.push(`${union} has no codes`);
  return `## ${name}\n\n${about}\n\n| code | when | retryable | what to do |\n|---|---|---|---|\n${codes.join("\n")}`;
});
if (classes.length === 0) problems.push("ts/rules/errors.ts has no classes of errors");

for (const problem of problems) console.error(problem);
if (problems.length > 0) process.exitCode = 1;
put(path.join(root, "docs/errors.md"), "errors", sections.join("\n\n"));
