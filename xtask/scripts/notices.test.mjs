// Checks that the committed licence notices match Cargo.lock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readFile } from "./checkout.mjs";
import { linkedCrates, noticesFile, PROGRAMS } from "./notices.mjs";

for (const program of PROGRAMS) {
  test(`${noticesFile(program)} lists exactly the linked crates (update with 'npm run notices')`, () => {
    const named = readFile(noticesFile(program)).match(/(?<=^==> )\S+ \d\S+$/gm) ?? assert.fail("it names no crate");
    assert.deepEqual([...new Set(named)].sort(), linkedCrates(program));
  });
}
