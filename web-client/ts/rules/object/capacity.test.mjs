// Tests when an `AgentObject` warns that its storage is filling up.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fillingUp, reportDueAt } from "./capacity.ts";

const DAY_MS = 86_400_000;

test("an object says daily that it is filling up, long before it refuses values", () => {
  assert.equal(reportDueAt(6.9e9, 0), Infinity);
  assert.equal(reportDueAt(7e9, 5), 5 + DAY_MS);
  assert.match(fillingUp(7.04e9).message, /holds 7\.0 GB.*successor/);
});
