// Tests which agent an object may open, and when a former agent's store is deleted.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  deletionDueAt,
  EMPTY_AGENT_HISTORY,
  parseFormerNames,
  selectAgentStore,
  withOpenedAgent,
} from "./agent_succession.ts";

const DAY_MS = 86_400_000;

const opened = (lineage, name, previousNames = []) =>
  withOpenedAgent(lineage, selectAgentStore(lineage, name, previousNames), 5);
const first = opened(EMPTY_AGENT_HISTORY, "shop");
const second = opened(first, "shop-2", ["shop"]);

test("renaming an agent requires its current name in `previousNames`, and old names cannot be reused", () => {
  for (const previousNames of [[], ["shpo"]])
    assert.throws(() => selectAgentStore(first, "shop-2", previousNames), /previousNames: \["shop"\]/);
  for (const previousNames of [[], ["shop-2"]])
    assert.throws(() => selectAgentStore(second, "shop", previousNames), /can never be reopened/);
  assert.throws(() => parseFormerNames("shop", ["shop"]), { code: "invalid-options" });
  for (const given of ["shop", ["agent:shop"], [7]])
    assert.throws(() => parseFormerNames("shop-2", given), { code: "invalid-options" });
});

test("an agent keeps its store when `previousNames` changes later", () => {
  assert.deepEqual(selectAgentStore(first, "shop", ["other"]), first.current);
  assert.deepEqual(selectAgentStore(second, "shop-2", []), second.current);
  assert.notEqual(second.current.prefix, first.current.prefix);
});

test("a former agent's store is due for deletion after 30 days, or at once when storage runs low", () => {
  assert.equal(deletionDueAt(first, 9e9), Infinity);
  assert.equal(deletionDueAt(second, 8e9), 5 + 30 * DAY_MS);
  assert.equal(deletionDueAt(second, 8.5e9), 0);
});

test("`previousNames` accepts a list of other agents' names", () => {
  assert.deepEqual(parseFormerNames("shop-3", ["shop", "shop-2"]), ["shop", "shop-2"]);
});
