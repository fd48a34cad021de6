// Tests that a fingerprint is recognised however it was typed or pasted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { looksLikeKey, parseExpectedKey } from "./fingerprint.ts";
import { encodeRegistryKey } from "./registry_key.ts";

const FINGERPRINT = "0123 4567 89AB CDEF 0123 4567 89AB CDEF";

test("every reader of fingerprints accepts any dash, space, case or quotation marks", async () => {
  const separated = Array.from("-:\u2011\u2013\u2014\u2212\u00a0\u200b\n", (mark) => FINGERPRINT.replaceAll(" ", mark));
  for (const text of [...separated, FINGERPRINT.toLowerCase(), `“${FINGERPRINT}”.`, `'${FINGERPRINT}'`]) {
    assert.equal(looksLikeKey(text), true, text);
    assert.deepEqual(await parseExpectedKey(text), { fingerprint: FINGERPRINT });
    assert.equal(encodeRegistryKey(text), "0123456789abcdef0123456789abcdef");
  }
});

test("a fingerprint with a missing, extra or invalid digit is rejected", async () => {
  for (const text of [FINGERPRINT.slice(1), `${FINGERPRINT}0`, FINGERPRINT.replace("0", "O")]) {
    await assert.rejects(parseExpectedKey(text), { code: "invalid-options" });
    assert.throws(() => encodeRegistryKey(text), { code: "invalid-options" });
  }
});

test("a damaged JWK is rejected instead of being compared", async () => {
  const key = { crv: "Ed25519", kty: "OKP", x: "A".repeat(43) };
  assert.deepEqual((await parseExpectedKey(key)).key, key);
  for (const damage of [{ crv: "ed25519" }, { kty: undefined }, { x: key.x.slice(1) }])
    await assert.rejects(parseExpectedKey({ ...key, ...damage }), { code: "invalid-options" });
});
