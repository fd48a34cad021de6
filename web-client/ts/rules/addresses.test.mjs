// Tests which strings are valid addresses of users and conversations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkAddress, parseUserId } from "./addresses.ts";

test("parseUserId() accepts only ids of 1 to 256 bytes of well-formed Unicode", () => {
  for (const id of [" ", "\0", "é".repeat(128), "😀"]) assert.equal(parseUserId(`user:${id}`), id);
  for (const address of ["user:", "dana", `user:${"é".repeat(129)}`, "user:\ud800", 1]) {
    assert.equal(parseUserId(address), undefined);
  }
});

test("checkAddress() accepts only the address of an agent or a group", () => {
  for (const address of ["agent:ann", "group:ann,ben"]) assert.doesNotThrow(() => checkAddress(address));
  for (const address of ["user:ann", ["agent:ann"]])
    assert.throws(() => checkAddress(address), { code: "invalid-address" });
});
