// The rules of the history route, and what a device keeps of a receipt. agents/approval_history.test.mjs runs both ends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseHistoryPage } from "../../target/client-package/dist/rules/approvals/history_page.js";
import { parseReceipt, verifyReceipt } from "../../target/client-package/dist/rules/approvals/receipt.js";
import {
  datedReceiptOf,
  newReceived,
  withEarliestDate,
  withReceipt,
} from "../../target/client-package/dist/rules/approvals/received.js";
import { originProblem } from "../../target/client-package/dist/rules/http/origins.js";
import { UserRateLimit, USERS_MAX } from "../../target/client-package/dist/rules/http/user_rate_limit.js";
import { ann, ask, canonical, decide, end, registry } from "../support/receipts.mjs";

test("only the Worker's own pages and the listed ones may read a history", () => {
  const listed = "*, self, HTTPS://App.example:443, https://*.shop.example, localhost";
  for (const [url, origin, allowed, isServed] of [
    ["https://a.example", undefined, "", true],
    ["https://a.example", "https://a.example", "", true],
    ["http://a.example", "https://a.example", "", true],
    ["http://127.0.0.1:8787", "http://127.0.0.1:8787", "", true],
    ["http://rebound.example", "http://rebound.example", "", false],
    ["http://127.0.0.1:8787", "http://127.0.0.1:5173", "", false],
    ["https://a.example", "http://a.example", "", false],
    ["https://a.example", "null", listed, false],
    ["https://a.example", "https://evil.example", listed, false],
    ["https://a.example", "https://app.example", listed, true],
    ["https://a.example", "http://app.example", listed, false],
    ["https://a.example", "https://eu.shop.example", listed, true],
    ["https://a.example", "https://evilshop.example", listed, false],
    ["https://a.example", "http://localhost:5173", listed, true],
    ["https://a.example", "http://localhost.example", listed, false],
  ]) {
    const problem = originProblem(new URL(url), new Headers(origin && { origin }), allowed);
    assert.equal(problem === undefined, isServed, `${origin} at ${url}`);
  }
  for (const headers of [{ "sec-fetch-dest": "script" }, { "sec-fetch-dest": "empty", "sec-fetch-mode": "no-cors" }])
    assert.match(originProblem(new URL("https://a.example"), new Headers(headers), ""), /with `fetch`/);
});

test("a user's rate limit ends after a minute, holds up nobody else, and remembers a bounded number of users", () => {
  const limit = new UserRateLimit(2);
  const take = (user, nowMs) => limit.take(user, nowMs)?.code;
  assert.deepEqual([take("ann", 0), take("ann", 1), take("ben", 2)], [undefined, undefined, undefined]);
  assert.equal(take("ann", 59_999), "resource-exhausted");
  assert.deepEqual(
    [1, 2, 3].map(() => take("ann", 60_000)),
    [undefined, undefined, "resource-exhausted"],
  );
  for (let user = 0; user < USERS_MAX; user++) assert.equal(take(`user ${user}`, 60_001), undefined);
  assert.equal(take("ann", 60_002), undefined);
});

test("an answer that is no page of a history is an error, which says whether to try again", () => {
  const page = (entries, next) => JSON.stringify({ entries, next });
  assert.deepEqual(parseHistoryPage(200, page([1], "a/b")), { entries: [1], next: "a/b" });
  for (const [status, text, code, retryable] of [
    [200, "<!doctype html>", "unknown", false],
    [200, "null", "unknown", false],
    [200, page({}, null), "unknown", false],
    [200, page([], undefined), "unknown", false],
    [200, page([], "x".repeat(257)), "unknown", false],
    [200, page(Array(51).fill({}), null), "unknown", false],
    [302, page([], null), "unknown", false],
    [403, "{}", "permission-denied", false],
    [429, "", "resource-exhausted", true],
    [502, "", "unavailable", true],
  ])
    assert.throws(() => parseHistoryPage(status, text), { code, retryable }, text);
});

test("a device keeps the earliest date of exactly its statements", async () => {
  const request = ask();
  const statements = end(request, "approved", [decide(ann, request)]);
  const text = registry.receipt(statements);
  const verified = async (parsed) => ({ ...(await verifyReceipt(parsed, () => true)), parsed, files: [] });
  const [dated, undated] = [text, registry.receipt(statements, { isDated: false })].map(parseReceipt);
  const at = (time) => ({ ...dated, timestamp: { signature: "AA", time } });

  let received = withReceipt(newReceived("agent:shop", "id"), await verified(undated));
  assert.deepEqual([received.endings.length, datedReceiptOf(received)], [1, undefined]);
  received = withReceipt(withEarliestDate(received, at("2027-04-01T00:00:00Z")), await verified(dated));
  assert.equal(canonical(datedReceiptOf(received)), text);

  const earlier = at("2026-11-03T09:05:00Z");
  const signedAgain = { ...earlier, outcome: { ...dated.outcome, jws: "another" } };
  for (const other of [undated, at("2027-04-01T00:00:00Z"), signedAgain])
    assert.equal(withEarliestDate(received, other), received);
  assert.deepEqual(datedReceiptOf(withEarliestDate(received, earlier)), earlier);
});
