// Tests option validation. Unknown options are rejected, a malformed credential must not appear in an error, and a
// malformed key must not be reported as a Registry mismatch.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { inspect } from "node:util";
import * as app from "../../target/client-package/dist/app.js";
import { Backend } from "../../target/client-package/dist/backend.js";
import { Endpoint } from "../../target/client-package/dist/index.js";
import * as evidence from "../../target/client-package/dist/verify.js";
import { CredentialSource } from "../../target/client-package/dist/backend/transport/credential.js";

const DIST = new URL("../../target/client-package/dist/", import.meta.url);

test("a credential that is not a valid header value is rejected without being revealed", async () => {
  for (const credential of ["secret\nmore", async () => "<html>\nsecret</html>", "secret…"]) {
    await assert.rejects(new CredentialSource(credential).token(), (error) => {
      assert.match(error.message, /^unauthenticated/);
      assert.doesNotMatch(inspect(error, { depth: null }), /secret/);
      return true;
    });
  }
});

test("the credential function is called again after it returns a malformed token", async () => {
  const tokens = ["<html>\n</html>", "read from a file\n"];
  const source = new CredentialSource(() => tokens.shift());
  await assert.rejects(source.token());
  assert.equal(await source.token(), "read from a file\n");
});

test("a token is validated only once, however many calls use it", async (context) => {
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

test("open() rejects a malformed `registryKey` with `invalid-options`", async () => {
  for (const registryKey of ["2AB1 7B76 91F7 1598", "urn:nonsense", {}]) {
    const options = { url: "http://127.0.0.1:1", name: "alice", registryKey };
    await assert.rejects(Endpoint.open(options), { code: "invalid-options", message: /`registryKey`/ });
  }
});

test("the error for an unknown option suggests the intended name and omits the value", async () => {
  const open = (options) => Endpoint.open({ url: "http://127.0.0.1:1", name: "alice", ...options });
  await assert.rejects(open({ token: "secret" }), {
    message: "unknown option `token`; did you mean `credential`?",
  });
  await assert.rejects(open({ storagename: "a" }), { message: /did you mean `storageName`/ });
  await assert.rejects(open({ quotaBytes: { strangers: 1 } }), { message: /`quotaBytes`.*`strangers`/ });
  await assert.rejects(open({ signal: new AbortController() }), { message: /`signal`/ });
});

/**
 * Returns the exported functions and public methods in a declaration file that have a parameter named `options`, as
 * pairs of the function's name and the parameter's position.
 */
function takingOptions(file) {
  const declarations = fs.readFileSync(new URL(file, DIST), "utf8").replace(/\/\*\*.*?\*\//gs, "");
  const signatures =
    /^(?:export declare function |    (?:static )?)(\w+)(?:<[^(]*>)?\(((?:[^;]|;(?=\n {4,}(?:\}|    )))*?)\boptions\??:/gm;
  return [...declarations.matchAll(signatures)].map(([, name, before]) => [
    name,
    before.match(/\w\??: /g)?.length ?? 0,
  ]);
}

test("every public function that takes options rejects unknown ones before doing any work", async () => {
  const checked = [];
  for (const [file, ...holders] of [
    ["endpoint/endpoint.d.ts", Endpoint, Endpoint.prototype],
    ["backend/backend.d.ts", Backend, Backend.prototype],
    ["evidence/verify.d.ts", evidence],
    ["evidence/check_export.d.ts", evidence],
    ...["address_with", "conversations", "devices", "retire_device", "serve"].map((name) => [`app/${name}.d.ts`, app]),
  ]) {
    for (const [name, position] of takingOptions(file)) {
      const run = holders.map((holder) => Object.hasOwn(holder, name) && holder[name]).find(Boolean);
      for (const options of [{ nonsense: 1 }, AbortSignal.abort()]) {
        const call = async () => (await run(...Array(position), options)).next();
        await assert.rejects(call, { code: /^invalid-/, message: /unknown option `nonsense`|must be an object/ }, name);
      }
      checked.push(name);
    }
  }
  for (const name of [
    "open",
    "deleteStore",
    "recreateTransferFile",
    "send",
    "history",
    "events",
    "connect",
    "newest",
    "verify",
    "checkExport",
    "listDevices",
    "serve",
  ])
    assert.ok(checked.includes(name), `the declaration of ${name} was not understood`);
});
