// Tests the keys under which a conversation's values are stored.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SORT_POSITION_PREFIX } from "./conversation_keys.ts";
import { conversationValueKey } from "./conversation_key.ts";

test("long group addresses that differ in their last letter get distinct keys within the size limit", () => {
  for (let length = 980; length < 1_060; length++) {
    const [one, other] = ["a", "b"].map((last) =>
      conversationValueKey(SORT_POSITION_PREFIX, "group:".padEnd(length, "member,") + last),
    );
    assert.notEqual(one, other);
    assert.ok(one.length <= 1_024);
  }
});
