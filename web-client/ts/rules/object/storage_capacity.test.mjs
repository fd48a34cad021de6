// Tests when an `AgentObject` warns that its storage is filling up.

import assert from "node:assert/strict";
import { test } from "node:test";
import { storageWarningError, nextWarningAt } from "./storage_capacity.ts";

const DAY_MS = 86_400_000;

test("an AgentObject warns once a day after its storage reaches 7 GB", () => {
  assert.equal(nextWarningAt(6.9e9, 0), Infinity);
  assert.equal(nextWarningAt(7e9, 5), 5 + DAY_MS);
  assert.match(storageWarningError(7.04e9).message, /holds 7\.0 GB.*successor/);
});
