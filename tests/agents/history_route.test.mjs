// `/conclave/approvals/mine` in workerd, with a real agent and real devices. approval_history.test.mjs has a route that lies.
// No test here depends on the order of posts, so the link is not delayed.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { approvals } from "../../target/approvals-package/dist/index.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { cursorAt } from "../../target/approvals-package/dist/deciding/rules/history_page.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { SOON_MS, until } from "../support/until.mjs";

const PATH = "/conclave/approvals/mine";
const VARIABLES = {
  CONCLAVE_IDENTIFIER: "history",
  CONCLAVE_FILES_ENABLED: "true",
  CONCLAVE_LIMITS_FACTOR: "100",
  CONCLAVE_ALLOWED_ORIGINS: "https://app.example",
};

const worker = new AgentObjects();
before(async () => (await worker.listen()).start(VARIABLES, "tests/support/agent_objects/history_worker.js"));
after(() => worker.stop());

/** Opens a new device. Without its own `storageName`, it would share the store of its user's earlier one. */
async function listOf(t, login) {
  const storageName = crypto.randomUUID();
  const endpoint = await Endpoint.open({ url: `${worker.url}/conclave`, store: ":memory:", storageName, ...login });
  t.after(() => endpoint.close());
  return approvals(endpoint, { from: ["agent:shop"], history: PATH });
}

const get = (user, { query = "", method, ...headers } = {}) =>
  fetch(worker.url + PATH + query, { method, headers: { ...(user && { cookie: `user=${user}` }), ...headers } });
const pageOf = async (user, after) =>
  (await get(user, { query: after ? `?${new URLSearchParams({ after })}` : "" })).json();
const keysIn = ({ entries }) => entries.map(({ receipt }) => JSON.parse(receipt).request.payload.key);

/** Waits for the dated receipt of `key`. It asks seldom enough for the rate limit. */
function untilNewest(user, key) {
  const isThere = (page) => keysIn(page)[0] === key && JSON.parse(page.entries[0].receipt).timestamp !== null;
  return until(`the entry of ${key}`, async () => isThere(await pageOf(user)), 2 * SOON_MS, 1_100);
}

test("a new device gets its user's receipt with its date and its file, with a cookie and with a token", async (t) => {
  const first = await listOf(t, { credential: "ann" });
  await worker.call("shop", "ask", "user:ann", "order-1");
  await (await first.next()).approve();
  await untilNewest("ann", "order-1");
  const receipt = await worker.call("shop", "receipt", "order-1");
  await worker.restart();
  for (const login of [{ headers: { cookie: "user=ann" } }, { credential: () => "ann" }]) {
    const { requests, historyError } = await (await listOf(t, login)).load();
    assert.deepEqual([requests.map(({ status }) => status), historyError], [["approved"], undefined]);
    assert.equal(await (await requests[0].receipt()).text(), receipt);
    assert.equal(await (await requests[0].files[0].blob()).text(), "quote for order-1");
  }
});

test("a history comes in pages, and another user's cursor shows only one's own entries", async (t) => {
  const keys = Array.from({ length: 51 }, (_, index) => `ben-${index}`);
  await worker.call("shop", "askAndWithdraw", "user:cem", ["cem-1"]);
  await worker.call("shop", "askAndWithdraw", "user:ben", keys);
  await untilNewest("ben", keys.at(-1));
  const list = await listOf(t, { credential: "ben" });
  const state = await list.load();
  assert.deepEqual([state.requests.length, state.hasOlder], [50, true]);
  await state.loadOlder();
  const { requests, hasOlder, historyError } = list.get();
  assert.deepEqual([requests.map(({ key }) => key).sort(), hasOlder, historyError], [keys.sort(), false, undefined]);

  // A device asks so for the date of a request that is not on the first page.
  const oldest = requests.at(-1);
  assert.deepEqual(keysIn(await pageOf("ben", cursorAt(oldest.askedAt))), [oldest.key]);

  const { next } = await pageOf("ben");
  assert.deepEqual([keysIn(await pageOf("cem", next)), keysIn(await pageOf("eve", next))], [["cem-1"], []]);
});

test("the route refuses strangers, programs, foreign pages and an agent that asks about new devices, and is never cached", async () => {
  for (const [status, code, user, more] of [
    [200, undefined, "dana", { origin: worker.url }],
    [200, undefined, "dana", { origin: "https://app.example" }],
    [401, "unauthenticated", undefined],
    [403, "permission-denied", "program"],
    [403, "permission-denied", "dana", { origin: "https://evil.example" }],
    [403, "permission-denied", "dana", { "sec-fetch-dest": "script" }],
    [403, "permission-denied", "dana", { "x-agent": "careful" }],
    [404, "not-found", "dana", { "x-agent": "private" }],
    [405, "unimplemented", "dana", { method: "POST" }],
    [400, "invalid-options", "dana", { query: "?to=user:ann" }],
    [400, "invalid-options", "dana", { query: "?after=%27" }],
    [503, "unavailable", "throws"],
    [503, "unavailable", "x".repeat(257)],
  ]) {
    const response = await get(user, more);
    const body = await response.json();
    assert.deepEqual([response.status, body.code], [status, code], JSON.stringify([user, more, body]));
    assert.equal(response.headers.get("cache-control"), "no-store");
    assert.doesNotMatch(body.message ?? "", /secret/);
  }
  const preflight = await get(undefined, { method: "OPTIONS", origin: "https://app.example" });
  assert.match(preflight.headers.get("access-control-allow-headers"), /authorization/);
});

test("a user who reads too often is refused, and no other user", async () => {
  const statuses = await Promise.all(Array.from({ length: 61 }, async () => (await get("greedy")).status));
  assert.deepEqual([statuses.filter((status) => status !== 200), (await get("modest")).status], [[429], 200]);
});
