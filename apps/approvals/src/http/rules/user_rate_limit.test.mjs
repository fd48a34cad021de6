// How often one user may read the history route.

import assert from "node:assert/strict";
import { test } from "node:test";
import { UserRateLimit, USERS_MAX } from "./user_rate_limit.ts";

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
