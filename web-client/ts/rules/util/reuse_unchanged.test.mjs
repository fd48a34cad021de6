// Tests that a value shares unchanged objects with its previous version, so that a page re-renders only what changed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { reuseUnchanged } from "./reuse_unchanged.ts";

test("reuseUnchanged() preserves the identity of unchanged objects, even if they have moved", () => {
  const before = {
    rows: [
      { key: "a", files: [] },
      { key: "b", files: [] },
    ],
    unread: 1,
  };
  assert.equal(reuseUnchanged(before, structuredClone(before)), before);
  const next = { rows: [{ key: "new" }, { key: "a", files: [] }, { key: "b", files: [], text: "" }], unread: 1 };
  const kept = reuseUnchanged(before, next);
  assert.deepEqual(kept, next);
  assert.equal(kept.rows[1], before.rows[0]);
  assert.equal(kept.rows[2].files, before.rows[1].files);
});
