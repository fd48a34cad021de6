// Checks the size budgets of the Worker and the client (docs/decisions/0043-client-structure-and-size.md). Only release
// builds meet them.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { root } from "../support/project.mjs";

const BUDGET_BYTES = 1320 * 1024;

test("the Worker's module and script fit in 1,320 KiB after gzip", () => {
  const size = (name) => gzipSync(fs.readFileSync(path.join(root, "target/worker", name))).length;
  const bytes = size("index_bg.wasm") + size("entry.js");
  assert.ok(bytes <= BUDGET_BYTES, `${bytes} bytes`);
});

test("the client stays within its size budgets, and the sizes in its README match the build", () => {
  const script = path.join(root, "web-client/tools/sizes.mjs");
  const { stderr, status } = spawnSync(process.execPath, [script, "--check"], { encoding: "utf8" });
  assert.equal(status, 0, stderr);
});
