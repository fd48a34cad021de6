// When the asker's `Planner` ends a request, and what it reads and looks up first.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  INDEX,
  indexesOfAsked,
  newAsked,
  markProcessed,
  withDecision,
  withEnding,
  withoutApproval,
  withPass,
} from "./asked.ts";
import { Planner, withdrawal } from "./planner.ts";
import { decisionOn, endingOf, requestTo } from "../../../../../tests/support/statements.mjs";

const ANN = "user:ann";
const BEN = "user:ben";
const DAY_MS = 86_400_000;
const WEEK = { expiresAt: 7 * DAY_MS };

const recipientOf = ({ hash }, addressee, device) => ({
  key: "k",
  id: hash,
  addressee,
  device,
  state: { kind: "asked" },
});

/** A store with one recipient for each `[addressee, device, verdict]`. */
function storeOf(request, ...devices) {
  const recipients = devices.map(([by, device, verdict]) => {
    const recipient = recipientOf(request, by, device);
    return verdict ? withDecision(recipient, decisionOn(request, by, device, { verdict }), "") : recipient;
  });
  return { asked: newAsked({ request, files: [], owner: "app" }), recipients };
}

const brief = ({ kind, recipients, conclusion }) =>
  [kind, recipients?.map((one) => one.device), conclusion?.outcome].filter(Boolean).join(" ");

/** Takes the next step with one result, and returns it in words. */
function take(planner, stored, { now = 1, result = "done" } = {}) {
  const step = planner.nextStep(stored, now);
  if (step === undefined) return [];
  planner.record(step, result);
  return [brief(step)];
}

test("a user counts once, and the devices of all who count are looked up together, just before the end", () => {
  const request = requestTo([ANN, BEN], { ...WEEK, need: 2 });
  const twice = [
    [ANN, "laptop", "approve"],
    [ANN, "phone", "approve"],
  ];
  assert.deepEqual(take(new Planner(), storeOf(request, ...twice)), ["send-request"]);
  const planner = new Planner();
  const stored = storeOf(request, ...twice, [BEN, "tablet", "approve"]);
  const next = () => take(planner, stored).join();
  assert.deepEqual([next(), next()], ["catch-up laptop,phone,tablet", "check laptop,tablet"]);
  stored.recipients[0] = withoutApproval(stored.recipients[0]);
  assert.deepEqual([next(), next(), next()], ["catch-up laptop,phone,tablet", "check phone,tablet", "end approved"]);
});

test("a rejection ends a request without a lookup, before or after its device's approval is discarded", () => {
  const request = requestTo([ANN], WEEK);
  const {
    asked,
    recipients: [phone],
  } = storeOf(request, [ANN, "phone", "approve"]);
  const rejects = (recipient) => withDecision(recipient, decisionOn(request, ANN, "phone", { verdict: "reject" }), "");
  for (const recipient of [rejects(withoutApproval(phone)), withoutApproval(rejects(phone))]) {
    const planner = new Planner();
    const stored = { asked, recipients: [recipient] };
    assert.deepEqual([take(planner, stored), take(planner, stored)], [["try-to-read phone"], ["end rejected"]]);
  }
});

test("a rejection and an expiry follow one attempt to read every conversation, even if that fails", () => {
  const stored = storeOf(requestTo([ANN], { expiresAt: 100 }), [ANN, "laptop", "reject"], [ANN, "phone"]);
  const stepsAt = (now) => {
    const planner = new Planner();
    return [...take(planner, stored, { now, result: "failed" }), ...take(planner, stored, { now })];
  };
  assert.deepEqual(stepsAt(100), ["try-to-read laptop,phone", "end rejected"]);
  assert.deepEqual(stepsAt(101), ["try-to-read laptop,phone", "end expired"]);
});

test("a conversation that cannot be read keeps an approval from counting, and is tried again with exponential backoff", () => {
  const stored = storeOf(requestTo([ANN], WEEK), [ANN, "laptop", "approve"], [ANN, "phone"]);
  const waits = Array.from({ length: 20 }, () => {
    const planner = new Planner();
    assert.deepEqual(take(planner, stored, { result: "failed" }), ["catch-up laptop,phone"]);
    assert.deepEqual(take(planner, stored), ["send-request"]);
    stored.asked = withPass(stored.asked, stored.asked, planner.nextPass(stored, 0));
    stored.recipients = stored.recipients.map((recipient) => markProcessed(recipient, recipient));
    return stored.asked.pass.at;
  });
  assert.deepEqual([...waits.slice(0, 3), waits.at(-1)], [2_000, 4_000, 8_000, DAY_MS / 24]);
});

test("an approval that has long been kept from counting is tried again before its deadline", () => {
  const stored = storeOf(requestTo([ANN], { expiresAt: 60_000 }), [ANN, "laptop", "approve"]);
  stored.asked = { ...stored.asked, pass: { at: 0, attempts: 20 } };
  stored.recipients = stored.recipients.map((recipient) => markProcessed(recipient, recipient));
  const planner = new Planner();
  take(planner, stored, { result: "failed" });
  assert.deepEqual(
    [0, 30_000, 57_000, 59_000].map((now) => planner.nextPass(stored, now).at),
    [30_000, 45_000, 59_000, 60_001],
  );
});

test("a new decision whose lookup fails is tried again soon, however often another's device has failed before", () => {
  const stored = storeOf(requestTo([ANN, BEN], WEEK), [ANN, "full"], [BEN, "tablet", "approve"]);
  stored.asked = { ...stored.asked, pass: { at: DAY_MS, attempts: 20 } };
  const planner = new Planner();
  take(planner, stored);
  assert.deepEqual(take(planner, stored, { result: "failed" }), ["check tablet"]);
  assert.deepEqual(planner.nextPass(stored, 0), { at: 2_000, attempts: 1 });
});

test("nothing is approved or withdrawn after the deadline, even if the decision has been checked", () => {
  const request = requestTo([ANN], { expiresAt: 100 });
  const endAt = (now) => {
    const planner = new Planner();
    const stored = storeOf(request, [ANN, "phone", "approve"]);
    assert.deepEqual([take(planner, stored), take(planner, stored)], [["catch-up phone"], ["check phone"]]);
    if (now > 100) assert.deepEqual(take(planner, stored, { now }), ["try-to-read phone"]);
    return [...take(planner, stored, { now }), withdrawal(request, now).outcome];
  };
  assert.deepEqual(endAt(100), ["end approved", "withdrawn"]);
  assert.deepEqual(endAt(101), ["end expired", "expired"]);
});

test("an open approval is due at its deadline, and a finished one never", () => {
  const stored = storeOf(requestTo([ANN], { expiresAt: 1.5 * DAY_MS }));
  assert.equal(new Planner().nextPass(stored, 1).at, 1.5 * DAY_MS + 1);
  const ended = withEnding(stored.asked, endingOf(stored.asked.request, withdrawal(stored.asked.request, 9)));
  const finished = withPass(ended, ended, new Planner().nextPass({ asked: ended, recipients: [] }, 10));
  assert.deepEqual(
    indexesOfAsked(finished).filter((index) =>
      [INDEX.due, INDEX.open, INDEX.openFor(ANN), INDEX.causedBy(ANN)].some((prefix) => index.startsWith(prefix)),
    ),
    [],
  );
});
