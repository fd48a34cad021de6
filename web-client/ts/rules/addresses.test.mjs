// Tests which strings are valid user addresses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseUserId } from "./addresses.ts";

test("parseUserId() accepts only ids of 1 to 256 bytes of well-formed Unicode", () => {
  for (const id of [" ", "\0", "é".repeat(128), "😀"]) assert.equal(parseUserId(`user:${id}`), id);
  for (const address of ["user:", "dana", `user:${"é".repeat(129)}`, "user:\ud800", 1]) {
    assert.equal(parseUserId(address), undefined);
  }
});
