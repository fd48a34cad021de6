// How a device parses an answer of the history route. tests/agents/approval_history.test.mjs runs both ends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseHistoryPage } from "./history_page.ts";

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
