// What one party can make an `AgentObject` do, and which limits the object reports.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LimitReports } from "../../target/client-package/dist/rules/object/limits.js";
import { NO_REFUSALS, planRefusal } from "../../target/client-package/dist/rules/object/refusals.js";
import { charged, REPLY_BYTES, usedUpBudget } from "../../target/client-package/dist/rules/object/reply_budget.js";
import { RoundRobin } from "../../target/client-package/dist/rules/object/round_robin.js";
import { isLive, isReportDue, newestFirst } from "../../target/client-package/dist/rules/object/subscriptions.js";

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
  const roundRobin = new RoundRobin();
  const order = [];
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
  assert.equal(codeOf({ kind: "storage", pressure: "full" }), "quota-exceeded");
});

test("a topic that is not read, and then the quietest one, gives up its subscription first", () => {
  const [busy, quiet, blocked] = [
    [9, true],
    [1, true],
    [10, false],
  ].map(([day, isRead]) => ({ readMs: day * DAY_MS, isRead }));
  assert.deepEqual(newestFirst([blocked, quiet, busy]), [busy, quiet, blocked]);
  assert.deepEqual(
    [busy, quiet, blocked].map((topic) => isLive(topic, 10 * DAY_MS)),
    [true, false, false],
  );
});

test("the limit of subscriptions is reported once, and again once a day while live topics lose theirs", () => {
  const reports = [];
  for (let hour = 0; hour < 240; hour += 1) {
    const shortage = { at: (hour * DAY_MS) / 24, isLive: hour >= 2 && hour < 40 };
    if (isReportDue(shortage, reports.at(-1))) reports.push({ ...shortage, hour });
  }
  assert.deepEqual(
    reports.map(({ hour }) => hour),
    [0, 2, 26],
  );
});

test("strangers' requests make four of them known and cause one report a day, and a known asker is always answered", () => {
  let refusals = NO_REFUSALS;
  let answers = 0;
  let reports = 0;
  for (let hour = 24; hour < 96; hour += 1) {
    const { isAnswered, isReported, after } = planRefusal(refusals, true, (hour * DAY_MS) / 24);
    [refusals, answers, reports] = [after, answers + isAnswered, reports + isReported];
  }
  assert.deepEqual([answers, reports, planRefusal(refusals, false, 4 * DAY_MS).isAnswered], [4, 3, true]);
});
