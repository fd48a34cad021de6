// Tests how the assistant template counts a user's messages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { admitPost } from "../../apps/cli/init/templates/assistant/worker/daily_limit.ts";

test("each user gets 100 posts in a UTC day, and a retried post counts only once", () => {
  const values = new Map();
  const kv = { get: (key) => values.get(key), put: (key, value) => values.set(key, value) };
  const admit = (user, post, time = "2027-01-05T23:59:59Z") => admitPost(kv, user, post, new Date(time));
  for (let count = 0; count < 100; count++) assert.ok(admit("user:ann", `${count}`) && admit("user:ann", `${count}`));
  assert.equal(admit("user:ann", "another"), false);
  assert.equal(admit("user:ann", "99"), true);
  assert.equal(admit("user:bob", "another"), true);
  assert.equal(admit("user:ann", "another", "2027-01-06T00:00:00Z"), true);
});
