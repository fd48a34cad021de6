// A click must not land on a button that has just moved under the pointer.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ClickGuard, STEADY_MS } from "./click_guard.ts";

test("a button waits again when anything above it comes, goes or changes its size", () => {
  const guard = new ClickGuard();
  const since = (now, ...rows) => {
    guard.shows(
      rows.map(([id, status = "open", decidedAt]) => ({ id, status, decidedAt })),
      now,
    );
    return rows.map(([id]) => guard.readyAt(id) - STEADY_MS);
  };
  assert.deepEqual(since(1, ["a"], ["b"]), [1, 1]);
  assert.deepEqual(since(2, ["a"], ["b"], ["c"]), [1, 1, 2]);
  assert.deepEqual(since(3, ["a"], ["b", "sending"], ["c"]), [1, 3, 3]);
  assert.deepEqual(since(4, ["a"], ["b", "sent"], ["c"]), [1, 3, 3]);
  assert.deepEqual(since(5, ["a"], ["b", "withdrawn"], ["c"]), [1, 5, 5]);
  assert.deepEqual(since(6, ["d"], ["b", "withdrawn"], ["c"]), [6, 6, 6]);
  assert.deepEqual(since(7, ["d", "expired"], ["c"]), [7, 7]);
  assert.deepEqual(since(8, ["d", "expired", 8], ["c"]), [8, 8], "the outcome adds a button for the receipt");
  assert.equal(guard.readyAt("a"), Infinity);
});
