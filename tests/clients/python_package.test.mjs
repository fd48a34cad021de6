// Runs the checks and the unit tests of apps/python, and checks the types of the guides' Python blocks.
// release/python.test.mjs runs the built wheel against the real Worker.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../support/deployment.mjs";
import { PYTHON, root } from "../support/project.mjs";
import { samplesOf } from "../support/samples.mjs";

/** A sample may lack annotations, use the client of an earlier one, and leave the reader's own functions undefined. */
const SAMPLE_HEADER = `# mypy: disable-error-code="name-defined, no-untyped-def, no-untyped-call"
from conclave import Conclave
conclave: Conclave
`;

function run(...words) {
  const options = { cwd: path.join(root, "apps/python"), encoding: "utf8" };
  const { status, stdout, stderr, error } = spawnSync(PYTHON, ["-m", ...words], options);
  assert.equal(status, 0, error ?? stdout + stderr);
}

test("the Python package is formatted, and ruff finds nothing", () => {
  run("ruff", "format", "--check", "src", "tests");
  run("ruff", "check");
});

test("the Python package and its tests have strict types", () => run("mypy"));

test("the Python package's unit tests pass", () => run("pytest", "--quiet"));

test("the Python blocks of the guides fit the package's types", (t) => {
  const folder = temporaryFolder();
  t.after(() => folder.remove());
  const files = [];
  for (const page of fs.globSync(["README.md", "apps/approvals/docs/*.md", "apps/python/README.md"], { cwd: root })) {
    for (const { code, line } of samplesOf(page, "python")) {
      files.push(path.join(folder.path, `${page.replace(/\W/g, "_")}_${line}.py`));
      fs.writeFileSync(files.at(-1), SAMPLE_HEADER + code);
    }
  }
  assert.notDeepEqual(files, []);
  run("mypy", "src", ...files);
});
