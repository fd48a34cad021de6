// A snapshot shares its unchanged objects with the one before, so that a page draws only what has changed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inOrder, rowsOf } from "../conversations/rules/rows.ts";
import { keepUnchanged } from "./live.ts";

const OWN = "agent:own";
const BOB = "agent:bob";

function rows(entries, pending = [], more = {}) {
  const members = [
    { agent: BOB, user: "user:bob", device: more.device ?? "ok" },
    { agent: OWN, user: "user:ann", device: "ok" },
    { agent: "agent:phone", user: "user:ann", device: "ok" },
  ];
  const facts = {
    viewer: { address: OWN, user: "user:ann" },
    members,
    checks: new Map(),
    unread: new Set(),
    arrivals: new Map(),
    ...more,
  };
  return rowsOf(inOrder(entries, pending), facts);
}

test("a snapshot keeps every object that has not changed, also one that has moved", () => {
  const before = {
    rows: [
      { key: "a", files: [] },
      { key: "b", files: [] },
    ],
    unread: 1,
  };
  assert.equal(keepUnchanged(before, structuredClone(before)), before);
  const next = { rows: [{ key: "new" }, { key: "a", files: [] }, { key: "b", files: [], text: "" }], unread: 1 };
  const kept = keepUnchanged(before, next);
  assert.deepEqual(kept, next);
  assert.equal(kept.rows[1], before.rows[0]);
  assert.equal(kept.rows[2].files, before.rows[1].files);
});
