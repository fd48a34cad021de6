// Checks that every example is tested, because an untested example can break unnoticed. Each folder in examples/ must
// have a row in examples/README.md, and that row must name a test file that uses the folder, either directly or through
// its Worker, `NAME_worker.js`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allFiles, readFile } from "./checkout.mjs";

const ROW = /^\| \[([\w-]+)\]\(.* \| `([\w/]+)` \|$/gm;
const COMMENT = /^\s*(\/\/|\/?\*).*$/gm;

/**
 * Returns an error message for each example that has no test.
 * @param {string[]} files Paths relative to the repository root.
 * @param {(file: string) => string} read
 */
function untested(files, read) {
  const folders = new Set(files.flatMap((file) => /^examples\/([^/]+)\//.exec(file)?.[1] ?? []));
  const rows = Array.from(read("examples/README.md").matchAll(ROW));
  const tests = new Map(rows.map(([, folder, name]) => [folder, `tests/${name}.test.mjs`]));
  return [...folders].flatMap((folder) => {
    const file = tests.get(folder);
    if (file === undefined) return `examples/README.md names no test for ${folder}`;
    if (!files.includes(file)) return `there is no file ${file}`;
    const worker = file.replace(".test.mjs", "_worker.js");
    const own = read(file).replace(COMMENT, "");
    const code = own.includes(worker) ? own + read(worker).replace(COMMENT, "") : own;
    return new RegExp(`examples/${folder}(?![\\w-])`).test(code) ? [] : `${file} does not use examples/${folder}`;
  });
}

test("an example is reported if it has no README row, no test file, or a test that does not use it", () => {
  /** @type {Record<string, string>} */
  const files = {
    "examples/README.md": [
      "| [good](good/main.ts) | Runs. | `agents/a` |",
      "| [lost](lost/main.ts) | Runs. | `agents/b` |",
      "| [go](go/main.ts) | Runs. | `agents/a` |",
    ].join("\n"),
    "examples/good/main.ts": "",
    "examples/new/main.ts": "",
    "examples/lost/main.ts": "",
    "examples/go/main.ts": "",
    "tests/agents/a.test.mjs": '// Not examples/go.\nrun("examples/good/main.ts");',
  };
  assert.deepEqual(
    untested(Object.keys(files), (file) => files[file]),
    [
      "examples/README.md names no test for new",
      "there is no file tests/agents/b.test.mjs",
      "tests/agents/a.test.mjs does not use examples/go",
    ],
  );
});

test("every example has a test", () => {
  assert.deepEqual(untested([...allFiles("examples"), ...allFiles("tests")], readFile), []);
});
