// A request to the backend carries exactly the values that it was given.

import assert from "node:assert/strict";
import { test } from "node:test";
import { encode } from "./wire.ts";

test("a field of a backend request is refused if it would be sent as another value", () => {
  for (const [kind, right, wrong] of [
    ["bool", true, 1],
    ["uint64", 1n, []],
    ["string", "😀", "\ud800"],
    [{ fields: {} }, {}, Promise.resolve({})],
  ]) {
    const write = (field) => encode({ fields: { field: [1, kind] } }, { field });
    assert.ok(write(right).length > 0);
    assert.throws(() => write(wrong), TypeError);
  }
});
