// Tests the metadata that a chat shows for a post.

import assert from "node:assert/strict";
import { test } from "node:test";
import { postTimes, requiredSignerCount } from "./post.ts";

test("postTimes() never uses another member's claimed date as the time of a post", () => {
  const HOUR = 3_600_000;
  assert.deepEqual(postTimes({ mine: false, receivedAt: HOUR, at: HOUR - 1 }), { time: HOUR, claimed: undefined });
  assert.deepEqual(postTimes({ mine: false, receivedAt: HOUR, at: 1 }), { time: HOUR, claimed: 1 });
  assert.deepEqual(postTimes({ mine: false, receivedAt: undefined, at: 1 }), { time: undefined, claimed: 1 });
  assert.deepEqual(postTimes({ mine: true, receivedAt: undefined, at: 1 }), { time: 1, claimed: undefined });
});

test("a group's first post needs every member's signature, and later posts need only a quorum", () => {
  assert.deepEqual(
    [0, 1].map((position) => requiredSignerCount({ entry: { position } }, 4)),
    [4, 3],
  );
});
