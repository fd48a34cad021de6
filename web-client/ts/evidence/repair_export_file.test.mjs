// Tests the limits of repairing an export. tests/clients/report.test.mjs covers the kinds of damage that are repaired.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PADDING_MAX, readFirstLine, repairFile } from "./repair_export_file.ts";

const repair = async (...parts) => new Response((await repairFile(new Blob(parts))).stream).text();
const { base, perLine } = PADDING_MAX;

test("blank lines and spaces are removed up to the limit on padding, and refused beyond it", async () => {
  for (const pad of [
    (count) => `{}\n${"\n".repeat(count)}`,
    (count) => `{}\r\n${"\r\n".repeat(count)}`,
    (count) => `{}${" ".repeat(count)}\n`,
    (count) => `${"\t".repeat(count)}{}\n`,
  ]) {
    assert.equal(await repair(pad(base + perLine)), "{}\n");
    await assert.rejects(repair(pad(base + perLine + 1)), { problem: "padded" });
  }
});

test("the limit grows with the content, and counts padding that is spread over the file", async () => {
  const lines = 2_000;
  assert.equal(await repair(`{}${" ".repeat(perLine)}\n`.repeat(lines)), "{}\n".repeat(lines));
  await assert.rejects(repair(`{}${" ".repeat(2 * perLine)}\n`.repeat(lines)), { problem: "padded" });
});

test("the first line is found after the maximum padding", async () => {
  const file = new Blob([Buffer.from(`\ufeff${"\r\n".repeat(base)}{}\r\n`, "utf16le")]);
  assert.equal(await readFirstLine(file), "{}");
});

test("invalid bytes after a byte order mark are refused, not replaced", async () => {
  await assert.rejects(repair("\ufeff", Uint8Array.of(0xa3), "40\n"), { problem: "malformed" });
  await assert.rejects(repair(Buffer.from("\ufeff\ud800\n", "utf16le")), { problem: "malformed" });
});
