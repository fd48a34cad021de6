// What one party can make an `AgentObject` do, and which limits the object reports.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LimitReports } from "../../target/client-package/dist/rules/object/limits.js";
import { charged, REPLY_BYTES, usedUpBudget } from "../../target/client-package/dist/rules/object/reply_budget.js";
import { RoundRobin } from "../../target/client-package/dist/rules/object/round_robin.js";

const DAY_MS = 86_400_000;

test("a party's replies end at its budget, at its reserve when all have used theirs, and begin again the next day", () => {
  let all;
  const flood = () => {
    let own;
    while (usedUpBudget(own, all, 0) === undefined) [own, all] = [own, all].map((usage) => charged(usage, 1_000, 0));
    return own;
  };
  const usages = Array.from({ length: 10 }, flood);
  assert.deepEqual([usedUpBudget(usages[0], all, 0), usedUpBudget(usages[9], all, 0)], ["party", "all"]);
  assert.ok(usages[9].bytes >= REPLY_BYTES.reserve && usages[9].bytes < 2 * REPLY_BYTES.reserve);
  assert.ok(all.bytes < REPLY_BYTES.all + 4 * REPLY_BYTES.reserve);
  assert.equal(usedUpBudget(usages[0], all, DAY_MS), undefined);
});

test("a party with many results delays another's result by one", () => {
  const [roundRobin, order] = [new RoundRobin(), []];
  const due = new Set(["eve", "eve", "eve", "ann", "ann"].map((party) => ({ party })));
  for (let next; (next = roundRobin.take([...due])); due.delete(next)) order.push(next.party);
  assert.deepEqual(order, ["eve", "ann", "eve", "ann", "eve"]);
});

test("each limit is reported once, its end and a short wait are not, and strangers cannot crowd out the agent's own", () => {
  const reports = new LimitReports();
  const codeOf = (event) => reports.take({ ...event }, 0)?.code;
  const address = "agent:ann";
  for (const [event, ended] of [
    [{ kind: "limit", category: "storage", retryAt: 60_000 }, { retryAt: 100 }],
    [{ kind: "quota", address, usedUpBy: address }, { usedUpBy: null }],
    [{ kind: "member-full", address, member: address, isFull: true }, { isFull: false }],
    [{ kind: "invitation", address, from: address, isWaiting: true }, { isWaiting: false }],
  ])
    assert.deepEqual([{ ...event, ...ended }, event, event].map(codeOf), [undefined, "resource-exhausted", undefined]);
  const flood = Array.from({ length: 200 }, (_, from) => ({ kind: "invitation", address, from, isWaiting: true }));
  assert.equal(flood.map(codeOf).at(-1), undefined);
  assert.equal(codeOf({ kind: "storage", pressure: "high" }), "quota-exceeded");
});
