import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { allFiles, readFile } from "./checkout.mjs";
import { CitationChecker } from "./citations.mjs";

const TEXT_FILE = /\.(md|rs|m?[jt]s|tsx|py|proto|toml|ya?ml|jsonc|sh|css|html|patch|txt)$/;
const DECISION = /^docs\/decisions\/\d{4}-/;

/** @param {string} file @param {string} text */
function faultsOf(file, text) {
  const files = { "docs/decisions/0001-a.md": "# A\n## The `first` step", "crates/a/lib.rs": "", [file]: text };
  return new CitationChecker(Object.keys(files), (name) => files[name]).findBrokenCitations(file);
}

test("citations of existing pages, decisions, folders and anchors are accepted", () => {
  const page = "[a](decisions/0001-a.md#the-first-step), [b](../crates/a/), [c](https://a.example/c.md), `[d](e)`";
  assert.deepEqual(faultsOf("docs/b.md", page), []);
  assert.deepEqual(faultsOf("b.rs", '// Decision 0001 is in `0001-a.md`.\nwrite("notes.md");'), []);
});

test("vague citations and citations of a missing page, decision, file or anchor are reported", () => {
  for (const comment of ["`gone.md` 3.1", "decisions 0001 and 0002", "the chapter", "reference section 5", "issue 12"])
    assert.equal(faultsOf("b.rs", `/// See ${comment}.`).length, 1, comment);
  for (const link of ["../crates/b", "decisions/0001-a.md#gone", "#gone", "0001-a.md"])
    assert.deepEqual(faultsOf("docs/b.md", `[a](${link})`), [`docs/b.md: the link ${link} is dead`]);
});

test("a source file that a page or comment cites in backticks must exist", () => {
  assert.deepEqual(faultsOf("docs/b.md", "`crates/a/lib.rs`, `a/lib.rs`, `../crates/a/lib.rs` and `lib.rs`"), []);
  for (const source of ["b/lib.rs", "ib.rs", "ts/options.ts", "option_checks.ts", "main.mjs"]) {
    assert.deepEqual(faultsOf("docs/b.md", `See \`${source}\`.`), [`docs/b.md: there is no file ${source}`]);
    assert.deepEqual(faultsOf("b.rs", `// See \`${source}\`.`), [`b.rs: there is no file ${source}`]);
  }
});

test("placeholders, the reader's own scripts and a changelog's files need not exist", () => {
  assert.deepEqual(faultsOf("docs/b.md", "`NAME_worker.js`, `bob.ts` and `lib/session.ts`"), []);
  assert.deepEqual(faultsOf("a/CHANGELOG.md", "Delete `worker/orders.ts`."), []);
});

test("no comment or page in the repository contains a broken citation", () => {
  const files = allFiles();
  const citable = new CitationChecker(files, readFile);
  // Skip this file, because the tests above contain deliberately broken citations.
  const checked = files.filter((file) => TEXT_FILE.test(file) && !file.endsWith(path.basename(import.meta.filename)));
  assert.ok(checked.includes("README.md") && checked.includes("crates/conversation/src/lib.rs"));
  assert.deepEqual(
    checked.flatMap((file) => citable.findBrokenCitations(file)),
    [],
  );
});

test("the index of decision records links to every record", () => {
  const pages = allFiles("docs/decisions").filter((file) => DECISION.test(file));
  const list = readFile("docs/decisions/README.md");
  assert.deepEqual(
    pages.filter((page) => !list.includes(`(${path.basename(page)})`)),
    [],
  );
});
