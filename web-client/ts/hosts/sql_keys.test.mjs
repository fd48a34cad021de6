import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeKey, encodeKey } from "./sql_keys.ts";

test("encodeKey() round-trips valid keys and rejects NUL, lone surrogates and negative numbers", () => {
  const key = ["note", "\ufeffé😀\ufffd", 7];
  assert.deepEqual(decodeKey(encodeKey(key)), key);
  for (const part of ["a\0b", "a\ud83d", "\ude00a", -1])
    assert.throws(() => encodeKey(["note", part]), { code: "persistence-failed" });
});
