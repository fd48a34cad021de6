// Tests the output of `conclave init` while npm is running. A shell script stands in for npm here, and
// tests/release/quick_start.test.mjs runs the real npm.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../support/deployment.mjs";
import { Child } from "../support/machine.mjs";
import { until } from "../support/until.mjs";

/**
 * A fake npm that logs two downloads if HTTP logging is enabled, waits for the test to write to `gate`, and then fails.
 */
const NPM = `#!/bin/sh
case "$*" in *loglevel=http*) printf 'npm http fetch GET 200 a\\nnpm warn deprecated b\\nnpm http cache c\\n' >&2 ;; esac
read word < gate
echo 'npm error code ENOSPC' >&2
exit 1`;

test("install() shows progress during a slow install, and prints npm's error if it fails", async (t) => {
  const folder = temporaryFolder();
  t.after(folder.remove);
  fs.writeFileSync(path.join(folder.path, "npm"), NPM, { mode: 0o755 });
  execFileSync("mkfifo", ["gate"], { cwd: folder.path });
  const script = `(await import("${new URL("../../apps/cli/init/install.mjs", import.meta.url)}")).install(".")`;
  const env = { PATH: folder.path };
  const child = new Child([process.execPath, "--input-type=module", "-e", `await ${script}`], {
    cwd: folder.path,
    env,
  });
  try {
    await until("the progress", () => /^2 downloads, \d+ s$/m.test(child.stderr));
  } finally {
    fs.writeFileSync(path.join(folder.path, "gate"), "\n");
  }
  assert.equal(await child.ended, 1);
  assert.match(child.stderr, /npm error code ENOSPC[^]*run `npm install` there/);
  assert.doesNotMatch(child.stderr, /npm (http|warn)/);
});
