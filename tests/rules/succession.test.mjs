// Which agent an object may open, when a former store goes, when the object says that it fills up, and what a restore may replace.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fillingUp, reportDueAt } from "../../target/client-package/dist/rules/object/capacity.js";
import {
  deletionDueAt,
  NO_LINEAGE,
  parseFormerly,
  storeFor,
  withOpened,
} from "../../target/client-package/dist/rules/object/succession.js";
import { provesLoss, restoring } from "../../target/client-package/dist/rules/receipts/stage.js";

const DAY_MS = 86_400_000;

const opened = (lineage, name, formerly = []) => withOpened(lineage, storeFor(lineage, name, formerly), 5);
const first = opened(NO_LINEAGE, "shop");
const second = opened(first, "shop-2", ["shop"]);

test("a changed name needs the present one in `formerly`, and a former name never opens again", () => {
  for (const formerly of [[], ["shpo"]])
    assert.throws(() => storeFor(first, "shop-2", formerly), /formerly: \["shop"\]/);
  for (const formerly of [[], ["shop-2"]]) assert.throws(() => storeFor(second, "shop", formerly), /never opens again/);
  assert.throws(() => parseFormerly("shop", ["shop"]), { code: "invalid-options" });
  for (const given of ["shop", ["agent:shop"], [7]])
    assert.throws(() => parseFormerly("shop-2", given), { code: "invalid-options" });
});

test("an agent keeps its store, whatever `formerly` says later", () => {
  assert.deepEqual(storeFor(first, "shop", ["other"]), first.current);
  assert.deepEqual(storeFor(second, "shop-2", []), second.current);
  assert.notEqual(second.current.prefix, first.current.prefix);
});

test("an object of an earlier release gets no successor while its receipts are in the agent's store", () => {
  assert.throws(() => storeFor(undefined, "shop-2", ["shop"]), /once without `formerly`/);
  assert.equal(storeFor(undefined, "shop", []).prefix, "");
});

test("a former store goes after 30 days, or when the successor needs its room", () => {
  assert.equal(deletionDueAt(first, 9e9), Infinity);
  assert.equal(deletionDueAt(second, 8e9), 5 + 30 * DAY_MS);
  assert.equal(deletionDueAt(second, 8.5e9), 0);
});

test("an object says daily that it is filling up, long before it refuses requests", () => {
  assert.equal(reportDueAt(6.9e9, 0), Infinity);
  assert.equal(reportDueAt(7e9, 5), 5 + DAY_MS);
  assert.match(fillingUp(7.04e9).message, /has 7\.0 GB.*successor/);
});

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
