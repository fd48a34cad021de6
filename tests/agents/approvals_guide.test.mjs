// Runs the sample with which docs/approvals.md begins.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { Machine } from "../support/machine.mjs";

test("the guide's first sample runs, and runs again", async (t) => {
  const machine = new Machine();
  t.after(() => machine.stop());
  await machine.start();
  const guide = fs.readFileSync(new URL("../../docs/approvals.md", import.meta.url), "utf8");
  const [, sample] = /^```js\n(.*?)^```/ms.exec(guide);
  fs.writeFileSync(machine.file("approve.mjs"), sample.replace("http://127.0.0.1:8787", machine.url));
  for (const _ of ["first", "again"]) {
    const child = machine.spawn([process.execPath, "approve.mjs"]);
    assert.deepEqual([await child.ended, child.lines], [0, ["approved by agent:boss"]], child.stderr);
  }
});
