// Tests how `Endpoint.open` and `conclave-agent` handle a failing credential, a Registry key fingerprint, and a backend
// URL that the agent has not used before.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { fingerprintOf } from "../../target/client-package/dist/verify.js";
import { expectFailure } from "../support/backend_client.mjs";
import { KeySetServer, keyPair, now, sign } from "../support/issuer.mjs";
import { Machine } from "../support/machine.mjs";
import { startProxy } from "../support/proxy.mjs";
import { until } from "../support/until.mjs";

const machine = new Machine();
before(async () => {
  await machine.start();
  process.env.XDG_STATE_HOME = machine.env.XDG_STATE_HOME;
});
afterEach(() => machine.stopChildren());
after(() => machine.stop());

const open = (name, options) => Endpoint.open({ url: machine.url, name, ...options });
/** Tries to open an endpoint, and returns the error code, or "open" on success. */
const outcome = (name, options) =>
  open(name, options).then(
    (endpoint) => endpoint.close().then(() => "open"),
    ({ code }) => code,
  );

test("an agent sends no identity proof to a proxy at a new URL until that URL is confirmed", async (t) => {
  let proofs = 0;
  const { url } = await startProxy(t, machine.url, {
    reject: ({ headers }) => void (proofs += "conclave-agent" in headers),
  });
  for (const [name, options] of [
    ["by-default", {}],
    ["by-file", { store: machine.file("by-file.db") }],
  ]) {
    const owner = await open(name, options);
    t.after(owner.close);
    assert.equal(await outcome(name, { ...options, url }), "address-unconfirmed", "beside the owner");
    await owner.close();
    assert.equal(await outcome(name, { ...options, url }), "address-unconfirmed", "as the owner");
  }
  await assert.rejects(Endpoint.deleteStore({ url, name: "by-default" }), { code: "address-unconfirmed" });
  assert.match((await machine.command("by-default", "status", "--url", url)).error.message, /--confirm-address/);
  assert.equal(proofs, 0);

  assert.equal((await machine.command("by-default", "status", "--url", url, "--confirm-address")).exit, 0);
  await using _confirmed = await open("by-default", { url });
  await until("a proof", () => proofs > 0);
  assert.equal(await outcome("by-default"), "open");
});

test("`registryKey` accepts a key or a fingerprint in either format, and rejects a mismatch", async () => {
  await using reader = await open("key-reader");
  const key = await reader.registryKey();
  const fingerprint = await fingerprintOf(key);
  await using _owner = await open("pinned", { registryKey: fingerprint });
  for (const registryKey of [key, fingerprint.toLowerCase().replaceAll(" ", ":")])
    assert.equal(await outcome("pinned", { registryKey }), "open");
  const other = fingerprint.replace(/.$/, (digit) => (digit === "0" ? "1" : "0"));
  assert.equal(await outcome("misled", { registryKey: other }), "registry-untrusted");
  assert.equal((await machine.command("key-user", "status", "--registry-key", fingerprint)).exit, 0);
  assert.equal((await machine.command("key-user", "status", "--registry-key", "")).exit, 1);
});

test("open() fails with `credential-failed` and the original cause if the credential function fails", async () => {
  const cause = new Error("the login has ended at https://login.example/?session=hunter2");
  const error = await expectFailure(() => open("no-login", { credential: () => Promise.reject(cause) }));
  assert.deepEqual([error.code, error.retryable, error.cause], ["credential-failed", true, cause]);
  assert.match(error.message, /the login has ended at https:\/\/login\.example$/);
  await assert.rejects(open("no-login", { credential: () => undefined }), { code: "credential-failed" });
});

test("open() reports an expired token as `unauthenticated`, not as an unreachable backend", async (t) => {
  const pair = await keyPair("only", "ES256");
  const issuer = await KeySetServer.start([pair]);
  const guarded = new Machine();
  t.after(() => guarded.stop().then(() => issuer.stop()));
  await guarded.start({ CONCLAVE_AUTH_ENABLED: "true", CONCLAVE_AUTH_JWKS_URL: issuer.url });
  const credential = await sign(pair, { sub: "late", exp: now() - 3_600 });
  const error = await expectFailure(() =>
    open("late", { url: guarded.url, credential, store: guarded.file("late.db") }),
  );
  assert.equal(error.code, "unauthenticated");
  assert.match(error.message, /expired.*pass a new one/);
  assert.doesNotMatch(error.message, /is not responding|does not look like a deployment/);
});

test("conclave-agent errors explain a network failure and redact secrets in the arguments", async () => {
  const messageOf = async (...args) => (await machine.command("offline", "status", ...args)).error.message;
  assert.match(await messageOf("--url", "http://127.0.0.1:2"), /ECONNREFUSED.*Nothing is listening/);
  assert.match(await messageOf("--token=hunter2"), /--token=\[hidden\]/);
});

test("history() is empty and export() fails with `not-found` for a conversation with no posts", async () => {
  await using endpoint = await open("newcomer");
  assert.deepEqual(await endpoint.history("agent:bob"), { entries: [], total: 0, next: undefined });
  assert.deepEqual(await Array.fromAsync(endpoint.history("group:bob,carol", { after: 3 })), []);
  await assert.rejects(endpoint.export("agent:bob"), { code: "not-found" });
});
