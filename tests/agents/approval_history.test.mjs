// The options `history` and `formerly` on a real device. The test plays the route, so that it can lie. history_route.test.mjs has the
// real one. No test here depends on the order of posts, so the link is not delayed.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { after, before, test } from "node:test";
import {
  approvals,
  requestApproval,
  submitApproval,
  withdrawApproval,
} from "../../target/approvals-package/dist/index.js";
import { unseenPosts } from "../../target/client-package/dist/app/notifications/unseen.js";
import { openRequests } from "../../target/approvals-package/dist/notifications/push.js";
import { partsOf } from "../../target/client-package/dist/app/parts.js";
import { makeReceipt, signStatement } from "../../target/approvals-package/dist/statements/statements.js";
import { Endpoint, readFiles } from "../../target/client-package/dist/node.js";
import { Deployment } from "../support/deployment.mjs";
import { receiptOf } from "../support/receipts.mjs";
import { until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const DAY_MS = 86_400_000;
let deployment;
let shop;
let stranger;

const program = (name) => Endpoint.open({ url: deployment.url, store: ":memory:", name, credential: PROGRAM_KEY });

before(async () => {
  const variables = { ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true", CONCLAVE_LIMITS_FACTOR: 100 };
  deployment = await Deployment.start({ shards: 1, variables });
  [shop, stranger] = await Promise.all(["shop", "stranger"].map(program));
});
after(async () => {
  await Promise.all([shop?.close(), stranger?.close()]);
  await deployment?.stop();
});

/** Opens a device of `user`, and a route whose `answer` gets the cursor and the response. It returns a page, or answers itself. */
async function deviceOf(t, user, answer) {
  const calls = [];
  const warnings = [];
  const credential = await loginOf(user);
  const server = http.createServer(async (request, response) => {
    const after = new URL(request.url, "http://route").searchParams.get("after");
    calls.push(after);
    if (request.headers.authorization !== `Bearer ${credential}`) return response.writeHead(401).end();
    const page = await answer(after, response);
    if (!response.writableEnded && !response.destroyed) response.end(JSON.stringify({ next: null, ...page }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const logger = { warn: (line) => warnings.push(line) };
  const endpoint = await Endpoint.open({ url: deployment.url, store: ":memory:", credential, logger });
  t.after(() => endpoint.close().then(() => server.close().closeAllConnections()));
  // A list repeats a failed call when its device comes online.
  await until("the connection", () => endpoint.state.connection.state === "online");
  const options = { from: ["agent:shop"], history: `http://127.0.0.1:${server.address().port}/mine` };
  return { endpoint, calls, warnings, options, list: approvals(endpoint, options) };
}

/** Signs a request and posts nothing. `withdraw` signs an outcome, and returns the entry with its receipt. */
async function signed(asker, user, key, files = []) {
  const at = new Date().toISOString();
  const request = await signStatement(asker, {
    ...{ kind: "request", at, key, to: [`user:${user}`], need: 1, text: "Buy?", input: null, editable: null },
    files: files.map(({ name, type, size, sha256 }) => ({ name, type, size, sha256 })),
    expiresAt: new Date(Date.now() + DAY_MS).toISOString(),
    salt: "A".repeat(22),
  });
  const withdraw = async (note = null) => {
    const ended = { kind: "outcome", at, request: request.hash, outcome: "withdrawn", decisions: [], note };
    const outcome = (await signStatement(asker, ended)).statement;
    const receipt = await makeReceipt(asker, { request: request.statement, decisions: [], outcome });
    return { receipt: await receipt.text(), files };
  };
  return { withdraw };
}

const entryOf = async (...args) => (await signed(...args)).withdraw();
const attach = async (text) => readFiles([await shop.attach(new File([text], "quote.pdf"))]);
const statuses = ({ requests }) => Object.fromEntries(requests.map(({ key, status }) => [key, status]));
const textOf = async (request) => (await request.receipt()).text();

/** Resolves when the Registry would give a receipt another date than `text` has. */
const untilLaterThan = (text) =>
  until("the next second", () => Date.now() >= Date.parse(JSON.parse(text).timestamp.time) + 1_000);

test("a new device is catching up until its history has come, never shows it as open, and has the receipt and the file", async (t) => {
  const entry = await entryOf(shop, "ann", "order-1", await attach("three chairs"));
  const page = Promise.withResolvers();
  const { list, endpoint, options } = await deviceOf(t, "ann", () => page.promise);
  const shown = new Set();
  const plain = approvals(endpoint, { from: options.from });
  list.subscribe(() => list.get().requests.map(({ status }) => shown.add(status)));
  plain.subscribe(() => {});
  await until("a list without a history", () => !plain.get().isCatchingUp);
  assert.deepEqual([list.get().isLoading, list.get().isCatchingUp], [false, true]);

  await untilLaterThan(entry.receipt);
  page.resolve({ entries: [entry] });
  await until("the history", () => !list.get().isCatchingUp);
  const { requests, historyError, hasOlder } = list.get();
  assert.deepEqual([[...shown], historyError, hasOlder], [["withdrawn"], undefined, false]);
  assert.equal(await textOf(requests[0]), entry.receipt);
  assert.equal(await (await requests[0].files[0].blob()).text(), "three chairs");
});

test("a changed, a foreign and another user's receipt and a swapped file are refused, and the honest entry is kept", async (t) => {
  const files = await attach("three chairs");
  const honest = await entryOf(shop, "ben", "honest");
  const other = await entryOf(shop, "ben", "other", files);
  const lies = [
    [/does not verify: signature/, { ...other, receipt: other.receipt.replace("Buy?", "Pay?") }],
    [/does not verify: timestamp/, { ...other, receipt: other.receipt.replace(/"time":"\d+/, '"time":"2020') }],
    [/asker agent:stranger/, await entryOf(stranger, "ben", "foreign")],
    [/another Registry/, { receipt: receiptOf({ to: ["user:ben"] }, "withdrawn"), files: [] }],
    [/somebody else/, await entryOf(shop, "ann", "not his")],
    [/its files/, { ...other, files: await attach("thirty chairs") }],
    [/its files/, { ...other, files: [] }],
    [/not an object/, null],
  ];
  const { list, warnings } = await deviceOf(t, "ben", () => ({ entries: [...lies.map(([, entry]) => entry), honest] }));
  const state = await list.load();
  assert.deepEqual([statuses(state), state.historyError.code], [{ honest: "withdrawn" }, "invalid-file"]);
  for (const [index, [reason]] of lies.entries()) assert.match(warnings[index], reason);
});

test("a second outcome is disputed, and neither it nor a later date replaces a receipt", async (t) => {
  const request = await signed(shop, "cem", "order-1");
  const first = await request.withdraw();
  const second = await request.withdraw("No, like this");
  await untilLaterThan(first.receipt);
  const later = await request.withdraw();
  assert.notEqual(later.receipt, first.receipt);
  const { list } = await deviceOf(t, "cem", () => ({ entries: [first, second, later] }));
  const state = await list.load();
  assert.deepEqual(statuses(state), { "order-1": "disputed" });
  assert.equal(await textOf(state.requests[0]), first.receipt);
});

test("a failed page is reported and read again, and a chain of cursors ends with the last new receipt", async (t) => {
  const one = await entryOf(shop, "dana", "one");
  const two = await entryOf(shop, "dana", "two");
  const answers = [
    (response) => response.writeHead(503).end(),
    () => ({ entries: [one], next: "a" }),
    (response) => response.end(" ".repeat(16 * 1_048_576 + 1)),
    (response) => response.destroy(),
    () => ({ entries: [two], next: "b" }),
    () => ({ entries: [one, two], next: "c" }),
  ];
  const { list, calls } = await deviceOf(t, "dana", (_, response) => answers.shift()(response));
  const seen = [];
  for (let state = await list.load(); seen.length < 7; await state.loadOlder(), state = list.get())
    seen.push([state.requests.length, state.hasOlder, state.historyError?.code]);
  assert.deepEqual(seen, [
    [0, false, "unavailable"],
    [1, true, undefined],
    [1, false, "too-large"],
    [1, false, "network-unavailable"],
    [2, true, undefined],
    [2, false, "invalid-file"],
    [2, false, "invalid-file"],
  ]);
  assert.deepEqual(calls, [null, null, "a", "a", "a", "b"]);
});

test("an approval that came by post gets its asker's date, and without a history keeps its first", async (t) => {
  const entries = [];
  const { list, endpoint } = await deviceOf(t, "eve", () => ({ entries }));
  const approved = async (key, from) => {
    const asked = requestApproval(shop, "user:eve", { key, text: "Buy?" });
    const request = await from.next();
    await request.approve();
    return [request, await asked];
  };
  const [request, result] = await approved("eve-1", list);
  entries.push({ receipt: await textOf(result), files: [] });
  const [plain] = await approved("eve-2", approvals(endpoint, { from: ["agent:shop"] }));
  const first = await textOf(plain);
  await untilLaterThan(first);
  assert.deepEqual([await textOf(request), await textOf(plain)], [entries[0].receipt, first]);
});

test("a former asker's receipts come from the route and the store, its open request is unknown, and its posts do not count", async (t) => {
  const old = await program("old");
  t.after(() => old.close());
  const entries = [await entryOf(old, "finn", "from the route")];
  const { endpoint, options } = await deviceOf(t, "finn", () => ({ entries }));
  const asked = submitApproval(old, "user:finn", { key: "open", text: "Buy?" });
  await approvals(endpoint, { from: ["agent:old"] }).next();
  await asked;

  const mistyped = await approvals(endpoint, { ...options, formerly: ["agent:odl"] }).load();
  assert.deepEqual([mistyped.requests, mistyped.historyError.code], [[], "invalid-file"]);
  const list = approvals(endpoint, { ...options, formerly: ["agent:old"] });
  list.subscribe(() => {});
  await withdrawApproval(old, "open");
  await submitApproval(old, "user:finn", { key: "by a thief", text: "Buy?" });
  await until("the thief's post", async () =>
    JSON.stringify(await Array.fromAsync(endpoint.history("agent:old"))).includes("by a thief"),
  );
  // A service worker reads every known agent's posts.
  await unseenPosts(partsOf(endpoint), async ({ posts }) => assert.equal(posts.size, 0), openRequests);
  await approvals(endpoint).load();
  const state = await list.load();
  assert.deepEqual(statuses(state), { "from the route": "withdrawn", open: "unknown" });
  const unknown = state.requests.find(({ key }) => key === "open");
  await assert.rejects(unknown.approve(), { code: "idempotency-conflict" });
  await assert.rejects(unknown.receipt(), { code: "not-found", retryable: false });
});

test("wrong options are refused, and so is an address that would show the login to the network", async (t) => {
  const { endpoint, options } = await deviceOf(t, "gil", () => ({ entries: [] }));
  for (const wrong of [
    { from: undefined },
    { formerly: ["shop-1"] },
    { formerly: ["agent:shop"] },
    { history: "mine" },
    { history: "http://shop.example/conclave/approvals/mine" },
  ])
    assert.throws(() => approvals(endpoint, { ...options, ...wrong }), { code: "invalid-options" });
  assert.throws(() => approvals(shop, options), /only a user's device/);
});
