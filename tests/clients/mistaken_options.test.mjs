// A malformed credential must not appear in an error, and a malformed key must not be reported as a false Registry.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { Endpoint } from "../../target/client-package/dist/index.js";
import { CredentialSource } from "../../target/client-package/dist/transport/credential.js";

test("a credential that cannot be a header is refused, without showing it", async () => {
  for (const credential of ["secret\nmore", async () => "<html>\nsecret</html>", "secret…"]) {
    await assert.rejects(new CredentialSource(credential).token(), (error) => {
      assert.match(error.message, /^unauthenticated/);
      assert.doesNotMatch(inspect(error, { depth: null }), /secret/);
      return true;
    });
  }
});

test("after a malformed token, the function is called again", async () => {
  const tokens = ["<html>\n</html>", "read from a file\n"];
  const source = new CredentialSource(() => tokens.shift());
  await assert.rejects(source.token());
  assert.equal(await source.token(), "read from a file\n");
});

test("a token is checked once, however many calls use it", async (context) => {
  const checks = context.mock.method(globalThis, "Headers", class {});
  for (const [credential, token, count] of [
    [undefined, undefined, 0],
    ["fixed", "fixed", 1],
    [() => "asked", "asked", 1],
  ]) {
    checks.mock.resetCalls();
    const source = new CredentialSource(credential);
    for (let call = 0; call < 3; call++) assert.equal(await source.token(), token);
    assert.equal(checks.mock.callCount(), count);
  }
});

test("a fingerprint as `registryKey` is a wrong option", async () => {
  const options = { url: "http://127.0.0.1:1", name: "alice", registryKey: "2AB1 7B76 91F7 1598 42E9 BFCE 64EE 6BA8" };
  await assert.rejects(Endpoint.open(options), { code: "invalid-options", message: /fingerprint/ });
});
