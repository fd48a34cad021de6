// Keeps the guides and the README short enough to be read.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

const root = path.join(import.meta.dirname, "../..");

const GUIDE_WORDS_MAX = 30_000;
const README_LINES_MAX = 140;

/** Tables that a reader looks things up in. Every other page of docs/ counts as a guide. */
const TABLES = ["benchmarks.md", "configuration.md", "errors.md", "requirements.md"];

/** @param {string} file */
const read = (file) => fs.readFileSync(path.join(root, file), "utf8");

test("the guides stay within their words, counted as by `wc -w`, with code and comments", () => {
  const guides = fs.globSync("docs/*.md", { cwd: root }).filter((file) => !TABLES.includes(path.basename(file)));
  const words = guides.flatMap((file) => read(file).match(/\S+/g) ?? []).length;
  assert.ok(words > 0 && words <= GUIDE_WORDS_MAX, `the guides have ${words} words`);
});

test("the README stays within its lines", () => {
  const lines = read("README.md").trimEnd().split("\n").length;
  assert.ok(lines <= README_LINES_MAX, `README.md has ${lines} lines`);
});
