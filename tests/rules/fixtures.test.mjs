// Checks that the recorded stores and deployments are unchanged. Each represents the data of a release, which later
// commits cannot alter, so a new layout needs a new file.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

const FOLDER = path.join(import.meta.dirname, "../fixtures");

test("every recorded fixture matches its hash in SHA256SUMS", () => {
  const files = fs.globSync(["store_v*.json", "releases/*", "examples/*"], { cwd: FOLDER });
  const lines = files.map((file) => `${hash("sha256", fs.readFileSync(path.join(FOLDER, file)))}  ${file}`);
  assert.deepEqual(lines.sort(), fs.readFileSync(path.join(FOLDER, "SHA256SUMS"), "utf8").trim().split("\n").sort());
});
