// Tests which requests `routeConclave` handles and what `authenticate` receives. tests/release/own_worker.test.mjs runs
// the same code in workerd.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BackendMount } from "../../apps/cli/worker/backend_mount.js";
import * as wire from "../support/wire.mjs";

const ORIGIN = "https://app.example";

test("route() strips the prefix from backend paths and ignores all other paths", () => {
  const services = Object.values(wire).filter((value) => value?.kind === "service");
  assert.notEqual(services.length, 0);
  const rpcs = services.flatMap(({ typeName, methods }) => methods.map(({ name }) => `/${typeName}/${name}`));
  for (const [prefix, start] of [
    [undefined, "/conclave"],
    ["/api/v1.2/", "/api/v1.2"],
    ["", ""],
  ]) {
    const route = (path) => new BackendMount({ prefix }).route(ORIGIN + start + path);
    for (const path of [...rpcs, `/files/${"a".repeat(64)}`, "/operator/backup-page", "/metrics?x=1"])
      assert.deepEqual(route(path), { to: "backend", url: ORIGIN + path });
    assert.deepEqual([route("/verify"), route("/verify/")], [{ to: "verify" }, { to: "verify" }]);
    for (const path of ["/", "/files/report.pdf", "/verify/email", "/my.Service/Call", "//metrics"])
      assert.equal(route(path), undefined, path);
  }
  for (const path of ["/metrics", "/conclaves/metrics", "/conclave/../metrics"])
    assert.equal(new BackendMount({}).route(ORIGIN + path), undefined, path);
});

test("BackendMount throws a TypeError for an invalid or misspelt option", () => {
  for (const options of [{ prefix: "conclave" }, { prefix: "/a b" }, { authenticate: {} }, { authenticat() {} }])
    assert.throws(() => new BackendMount(options), { name: "TypeError", message: new RegExp(Object.keys(options)[0]) });
});

test("a user id with a lone surrogate is rejected, and well-formed ids pass unchanged", async () => {
  const loginAs = (user) =>
    new BackendMount({ authenticate: () => ({ user }) }).authenticatorFor(new Request(ORIGIN))();
  for (const user of ["dana\ud800", "dana\ud801", "\udc00dana"]) await assert.rejects(loginAs(user), /lone surrogate/);
  for (const user of ["dana\ufffd", "dana\u{10000}"]) assert.equal((await loginAs(user)).user, user);
});

test("authenticate() receives the URL, the cookie and each call's credential, but no body", async () => {
  const seen = [];
  const authenticate = ({ url, headers, body }) =>
    void seen.push([url, headers.get("cookie"), headers.get("authorization"), body]);
  const url = `${ORIGIN}/conclave/metrics`;
  const request = new Request(url, { method: "POST", headers: { cookie: "a=b" }, body: "call" });
  const login = new BackendMount({ authenticate }).authenticatorFor(request);
  assert.deepEqual([await login("Bearer first"), await login(undefined)], [null, null]);
  assert.deepEqual(seen, [
    [url, "a=b", "Bearer first", null],
    [url, "a=b", null, null],
  ]);
  assert.equal(new BackendMount({}).authenticatorFor(request), undefined);
});
