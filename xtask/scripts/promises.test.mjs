import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { brokenComments } from "./promises.mjs";

const ROOT = path.join(import.meta.dirname, "../..");

/** @type {Record<string, string>} */
const SOURCES = {
  "a.rs": "#[test]\n// API-222\n#[ignore]\nfn it_holds() {}\nfn helper() {}",
  "a.test.mjs": 'test("it holds: always", () => {});\ntest(\n  `with ${name}`,\n);\n// test("it once held", () => {});',
};

/** @param {string[]} lines */
const faultsOf = (...lines) => brokenComments("page.md", lines.join("\n"), (file) => SOURCES[file]);

test("brokenComments() accepts valid test references, even if indented, and ignores other comments", () => {
  const faults = faultsOf(
    "<!-- Test: a.rs: it_holds -->",
    "   <!-- Test: a.test.mjs: it holds: always -->",
    "<!-- Test: a.test.mjs: with ${name} -->",
    "<!-- begin tests -->",
  );
  assert.deepEqual(faults, []);
});

test("brokenComments() reports each reference to a missing file or test with its line number", () => {
  const faults = faultsOf(
    "<!-- Test: b.rs: it_holds -->",
    "<!-- Test: a.rs: helper -->",
    "<!-- Test: a.test.mjs: it holds -->",
    "<!-- Test: a.test.mjs: it once held -->",
  );
  assert.deepEqual(faults, [
    "page.md:1: there is no file b.rs",
    'page.md:2: a.rs has no test "helper"',
    'page.md:3: a.test.mjs has no test "it holds"',
    'page.md:4: a.test.mjs has no test "it once held"',
  ]);
});

test("brokenComments() reports a malformed test reference", () => {
  for (const line of [
    "<!-- Tests: a.rs: it_holds -->",
    "<!-- Test: a.rs -->",
    "<!-- Test: a.rs: it_holds",
    "| a cell <!-- Test: a.rs: it_holds --> |",
  ])
    assert.match(faultsOf(line).join(), /on a line of its own/, line);
});

test("every test that a guide refers to exists", () => {
  /** @param {string} file */
  const read = (file) => {
    const place = path.join(ROOT, file);
    return fs.statSync(place, { throwIfNoEntry: false })?.isFile() ? fs.readFileSync(place, "utf8") : undefined;
  };
  const pages = fs.globSync("docs/**/*.md", { cwd: ROOT });
  assert.ok(pages.length > 0);
  assert.deepEqual(
    pages.flatMap((page) => brokenComments(page, read(page) ?? "", read)),
    [],
  );
});
