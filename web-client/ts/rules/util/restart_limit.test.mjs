import assert from "node:assert/strict";
import { test } from "node:test";
import { RestartLimit } from "./restart_limit.ts";

test("RestartLimit allows five restarts with exponential backoff and resets after a stable minute", () => {
  const limit = new RestartLimit();
  const delays = [1, 2, 3, 4, 5, 6].map((hour) => {
    limit.recordStart(hour * 3_600_000);
    return limit.recordFailure(hour * 3_600_000 + 59_999);
  });
  assert.deepEqual(delays, [100, 200, 400, 800, 1_600, undefined]);
  assert.equal(limit.recordFailure(6 * 3_600_000 + 60_000), 100);
  assert.equal(limit.recordFailure(7 * 3_600_000), 200, "nothing has started meanwhile");
});
