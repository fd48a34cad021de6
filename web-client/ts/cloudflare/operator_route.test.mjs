// Tests which requests to the operator route reach the agent. tests/agents/object_operator.test.mjs tests the route
// with a real object.

import assert from "node:assert/strict";
import { test } from "node:test";
import { authenticateWithSecret, routeOperator } from "./operator_route.ts";

const SECRET = "a-secret-of-32-characters-or-more";
const HEADERS = { authorization: `Bearer ${SECRET}`, "content-type": "application/json" };
const ERASURE = { user: "user:ann", devices: [`agent:u-${"a".repeat(26)}`] };
const HEALTH = { path: "health", method: "GET", body: null };

/** A fake Durable Object namespace whose objects echo each call they receive. */
const ECHOES = {
  getByName: (name) => ({
    async conclaveOperate({ erasure, purge, after, rows }) {
      const isOrders = after !== undefined || rows !== undefined;
      const body = isOrders ? { after, bytes: rows?.[0].receipt.byteLength } : { name, erasure, purge };
      return { status: 200, body };
    },
  }),
};

/** Sends a request to the operator route. The defaults make a valid `erase` call. */
async function call({
  path = "erase",
  headers,
  authenticateOperator = authenticateWithSecret("desk", SECRET),
  agents = ECHOES,
  ...init
} = {}) {
  const request = new Request(`https://app.example/conclave/agent-operator/${path}`, {
    method: "POST",
    body: JSON.stringify(ERASURE),
    headers: { ...HEADERS, ...headers },
    ...init,
  });
  const response = await routeOperator(request, agents, { authenticateOperator });
  assert.equal(response.headers.get("cache-control"), "no-store");
  return { status: response.status, ...(await response.json()) };
}

async function assertRejected(status, code, options) {
  assert.partialDeepStrictEqual(await call(options), { status, code, retryable: false });
}

test("a request with the operator's secret reaches the agent, even if it also has a cookie", async () => {
  assert.deepEqual(await call({ headers: { cookie: "proxy=1" } }), { status: 200, name: "desk", erasure: ERASURE });
  assert.deepEqual(await call(HEALTH), { status: 200, name: "desk" });
});

test("routeOperator() returns null for other paths without reading the request body", async () => {
  for (const path of ["/", "/conclave/agent-operator/erase/all", "/app/conclave/agent-operator/erase"]) {
    const request = new Request(`https://app.example${path}`, { method: "POST", headers: HEADERS, body: "{}" });
    assert.equal(await routeOperator(request, ECHOES, { authenticateOperator: assert.fail }), null);
    assert.equal(request.bodyUsed, false);
  }
});

test("a request gets 401 if its secret is wrong or the configured secret is missing or too short", async () => {
  for (const authorization of ["", "Bearer desk", `Bearer ${SECRET}x`, SECRET])
    for (const target of [{}, HEALTH, ...["purge", "read-orders", "restore-orders"].map((path) => ({ path }))])
      await assertRejected(401, "unauthenticated", { ...target, headers: { authorization } });
  for (const secret of [undefined, "", "x".repeat(31)]) {
    const headers = { authorization: `Bearer ${secret}` };
    await assertRejected(401, "unauthenticated", {
      headers,
      authenticateOperator: authenticateWithSecret("desk", secret),
    });
  }
});

test("the operator route rejects browsers, cookies and end users, even if the app allows them", async () => {
  await assertRejected(403, "permission-denied", { headers: { origin: "https://app.example" } });
  const byCookie = ({ headers }) => (headers.has("cookie") ? { agent: "desk" } : null);
  await assertRejected(401, "unauthenticated", { headers: { cookie: "session=1" }, authenticateOperator: byCookie });
  await assertRejected(403, "permission-denied", { authenticateOperator: () => ({ user: "ann" }) });
});

test("a wrong method or content type, a query parameter or an oversized body is rejected", async () => {
  await assertRejected(405, "unimplemented", { path: "health" });
  await assertRejected(405, "unimplemented", { method: "GET", body: null });
  await assertRejected(400, "invalid-options", { path: "erase?dry-run" });
  await assertRejected(400, "invalid-options", { headers: { "content-type": "text/plain" } });
  const endless = new ReadableStream({ pull: (stream) => stream.enqueue(new Uint8Array(10_000)) });
  await assertRejected(413, "too-large", { body: endless, duplex: "half" });
});

test("an erase request is rejected unless its body has exactly one valid user and valid devices", async () => {
  const notUtf8 = Buffer.from('{"user":"user:\xff"}', "latin1");
  for (const body of [
    "",
    "{",
    "[]",
    notUtf8,
    '{"user":"user:ann","user":"user:ben"}',
    '{"user":"user:ann","agent":"till"}',
  ])
    await assertRejected(400, "invalid-options", { body });
  for (const user of [undefined, 7, "ann", "agent:ann", "user:", "user:\ud800"])
    await assertRejected(400, "invalid-address", { body: JSON.stringify({ user }) });
  const tooMany = { ...ERASURE, devices: Array(33).fill(ERASURE.devices[0]) };
  await assertRejected(400, "invalid-options", { body: JSON.stringify(tooMany) });
  for (const devices of ['"all"', '["agent:till"]', "[".repeat(60_000) + "]".repeat(60_000)])
    await assertRejected(400, "invalid-address", { body: `{"user":"user:ann","devices":${devices}}` });
});

test("a purge request is rejected unless it lists only valid topics and files, up to 256 of each", async () => {
  const request = (purge) => ({ path: "purge", body: JSON.stringify(purge) });
  const topic = `00${"ab".repeat(16)}`;
  const invitations = `01${"ab".repeat(32)}`;
  const file = "cd".repeat(32);
  const full = { topics: [topic, ...Array(255).fill(invitations)], files: Array(256).fill(file) };
  assert.deepEqual((await call(request(full))).purge, full);
  assert.deepEqual((await call(request({}))).purge, { topics: [], files: [] });
  for (const purge of [
    { user: "user:ann" },
    { topics: topic },
    { topics: [[topic]] },
    { topics: [file] },
    { topics: [topic.toUpperCase()] },
    { files: [topic] },
    { topics: [...full.topics, topic] },
    { files: [...full.files, file] },
  ])
    await assertRejected(400, "invalid-options", request(purge));
});

test("a page of orders is requested by an id, and a restored page may have the largest receipt", async () => {
  assert.equal((await call({ path: "read-orders", body: '{"after":"pst_1"}' })).after, "pst_1");
  await assertRejected(400, "invalid-options", { path: "read-orders", body: '{"after":1}' });
  const restore = (bytes) => {
    const texts = { id: "", description: "", status: "done", reason: "", user: "", conversation: "", proposal: "" };
    const receipt = Buffer.alloc(bytes).toString("base64url");
    const order = { ...texts, approvedAt: 0, proposalPosition: 0, yesPosition: 0, receipt };
    return { path: "restore-orders", body: JSON.stringify({ version: 1, orders: [order] }) };
  };
  assert.equal((await call(restore(2_000_000))).bytes, 2_000_000);
  await assertRejected(413, "too-large", restore(7_000_000));
});

test("an internal error is logged and returns a retryable 503 that does not leak its message", async (t) => {
  const logged = t.mock.method(console, "error", () => undefined);
  const fail = () => Promise.reject(new Error("the app's own words"));
  for (const options of [
    { authenticateOperator: fail },
    { agents: { getByName: () => ({ conclaveOperate: fail }) } },
  ]) {
    const { message, ...answer } = await call(options);
    assert.deepEqual(answer, { status: 503, code: "unavailable", retryable: true });
    assert.doesNotMatch(message, /own words/);
  }
  assert.equal(logged.mock.callCount(), 2);
});
