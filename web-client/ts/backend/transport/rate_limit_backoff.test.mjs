// Tests which calls wait when rate limited, and for how long.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RateLimitBackoff } from "./rate_limit_backoff.ts";

/** Returns the delays for which a call waits when it is rate limited 20 times in a row. */
function waitsOf(waiter, delayMs) {
  const backoff = new RateLimitBackoff();
  return Array.from({ length: 20 }, () => backoff.nextDelayMs(delayMs, waiter)).filter(
    (waitMs) => waitMs !== undefined,
  );
}
const counts = (delayMs) => ["app", "joining", "running"].map((waiter) => waitsOf(waiter, delayMs).length);

test("only a running endpoint retries a rate-limited call more than ten times", () => {
  assert.deepEqual(counts(10_000), [10, 10, 20]);
});

test("only a joining endpoint gives up when the rate limit's delay exceeds ten seconds", () => {
  assert.deepEqual(counts(10_001), [10, 0, 20]);
});

test("each retry waits for the rate limit's delay plus an exponential backoff", (t) => {
  t.mock.method(Math, "random", () => 0.5);
  assert.deepEqual(waitsOf("app", 1_000).slice(0, 3), [1_100, 1_200, 1_400]);
});
