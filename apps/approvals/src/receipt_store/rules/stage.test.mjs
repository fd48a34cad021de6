// What a restore may replace in the receipt store, and what proves that an agent has lost its store.

import assert from "node:assert/strict";
import { test } from "node:test";
import { provesLoss, restoring } from "./stage.ts";

test("a restore replaces only a former agent's open request", () => {
  const entry = (outcome, isOwn = false) => ({ outcome, isOwn });
  const cases = [
    [entry("yes"), undefined, "added"],
    [entry("yes"), entry(undefined), "added"],
    [entry("yes"), entry(undefined, true), "conflict"],
    [entry("yes"), entry("yes"), "known"],
    [entry("yes"), entry("no"), "conflict"],
    [entry("yes"), "erased", "erased"],
    [entry(undefined), undefined, "added"],
    [entry(undefined), entry("yes"), "known"],
    [entry(undefined), entry(undefined, true), "known"],
    [entry(undefined, true), undefined, "known"],
  ];
  for (const [given, stored, expected] of cases)
    assert.equal(restoring(given, stored), expected, JSON.stringify([given, stored]));
});

test("only a receipt of its own that the agent lacks proves that it has lost its store", () => {
  const own = { outcome: "yes", isOwn: true };
  assert.equal(provesLoss(own, undefined), true);
  for (const stored of [own, "erased"]) assert.equal(provesLoss(own, stored), false);
  assert.equal(provesLoss({ ...own, isOwn: false }, undefined), false);
  assert.equal(provesLoss({ ...own, outcome: undefined }, undefined), false);
});
