// Tests that every spelling of a Registry key is normalised, so that the right key is never reported as untrusted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRegistryKey } from "./registry_key.ts";

const x = "A".repeat(43);
const KEY = { x, kid: "registry", kty: "OKP", crv: "Ed25519" };
const CANONICAL = `{"crv":"Ed25519","kty":"OKP","x":"${x}"}`;
const THUMBPRINT = `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${x}`;

for (const [form, given, encoded] of [
  ["a JWK", KEY, CANONICAL],
  ["the JSON text of a JWK", JSON.stringify(KEY, null, 2), CANONICAL],
  ["a thumbprint URI", ` ${THUMBPRINT}\n`, THUMBPRINT],
  ["a fingerprint in groups", "01AB-".repeat(8), "01ab".repeat(8)],
  ["omitted", undefined, undefined],
])
  test(`\`registryKey\` can be ${form}`, () => {
    assert.equal(encodeRegistryKey(given), encoded);
  });

for (const [form, given] of [
  ["null", null],
  ["an empty string", ""],
  ["a JWK without a public key", { kty: "OKP", crv: "Ed25519" }],
  ["a truncated thumbprint URI", THUMBPRINT.slice(0, -1)],
  ["a truncated fingerprint", "01ab".repeat(7)],
])
  test(`\`registryKey\` is rejected, rather than ignored, if it is ${form}`, () => {
    assert.throws(() => encodeRegistryKey(given), { code: "invalid-options" });
  });
