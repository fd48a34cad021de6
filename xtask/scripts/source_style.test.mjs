import assert from "node:assert/strict";
import { test } from "node:test";
import { allFiles, readFile } from "./checkout.mjs";
import { packedLets, wideComments } from "./source_style.mjs";

const RUST_WIDTH = Number(/^max_width = (\d+)/m.exec(readFile("rustfmt.toml"))?.[1]);
const SCRIPT_WIDTH = JSON.parse(readFile("biome.json")).formatter.lineWidth;

const sources = allFiles().filter((file) => /\.(rs|m?[jt]s|[jt]sx)$/.test(file) && !file.includes("/generated/"));

test("wideComments() reports overlong line, doc, block and trailing comments", () => {
  for (const line of ["  // two words", "/// two words", "/** two words */", " * two words", "a(); // two words"])
    assert.deepEqual(wideComments("a.ts", `\n${line}`, 10), ["a.ts:2: wrap this comment at 10 columns"], line);
});

test("wideComments() ignores code, directives, long URLs and comments that fit exactly", () => {
  for (const line of ['a("b; // c d");', "// oxlint-disable a b", "/// https://a.example/b", "// é and ü"])
    assert.deepEqual(wideComments("a.ts", line, 10), [], line);
});

test("packedLets() reports a `let` that destructures a tuple literal, but not `let … else`", () => {
  for (const code of ["let (a, b) = (x, y);", "let (mut a, b) = (\n  f(x, y),\n  z,\n);"])
    assert.equal(packedLets("a.rs", code).length, 1, code);
  for (const code of ["let (a, b) = f(x, y);", "let (Some(a), Ok(b)) = (x, y) else { return };"])
    assert.deepEqual(packedLets("a.rs", code), [], code);
});

test("no comment in the repository exceeds the formatter's line width", () => {
  assert.ok(RUST_WIDTH > 0 && SCRIPT_WIDTH > 0 && sources.includes("edge/src/lib.rs"));
  const widthOf = (/** @type {string} */ file) => (file.endsWith(".rs") ? RUST_WIDTH : SCRIPT_WIDTH);
  assert.deepEqual(
    sources.flatMap((file) => wideComments(file, readFile(file), widthOf(file))),
    [],
  );
});

test("no Rust source file binds several variables through a tuple literal", () => {
  const rustSources = sources.filter((file) => file.endsWith(".rs"));
  assert.deepEqual(
    rustSources.flatMap((file) => packedLets(file, readFile(file))),
    [],
  );
});
