// Tests that each step of opening a store checks who owns its files. In a shared folder, another user can create one
// of them between two steps.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";
import { preparePrivateFile, removeIfEmpty, restrictPermissions } from "./private_file.ts";

for (const step of [preparePrivateFile, removeIfEmpty, restrictPermissions]) {
  test(`${step.name}() rejects each of a store's files if it belongs to another user`, (t) => {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-test-"));
    t.after(() => fs.rmSync(folder, { recursive: true }));
    // Only root could really change a file's owner.
    let foreign;
    const { statSync } = fs;
    t.mock.method(fs, "statSync", (name, options) => {
      const stats = statSync(name, options);
      if (stats && name === foreign) stats.uid += 1;
      return stats;
    });
    const file = path.join(folder, "agent.db");
    const parts = ["", "-wal", "-shm", "-journal"].map((ending) => file + ending);
    for (const part of parts) fs.writeFileSync(part, "");

    for (foreign of parts) {
      assert.throws(
        () => step(file),
        ({ code, message }) => code === "store-unavailable" && message.startsWith(`${foreign} belongs to another user`),
      );
      assert.deepEqual(parts.filter(fs.existsSync), parts);
    }
    foreign = undefined;
    assert.doesNotThrow(() => step(file));
  });
}
