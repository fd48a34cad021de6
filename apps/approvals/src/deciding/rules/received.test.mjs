// What a device stores of a request, and which status it shows.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  datedReceiptOf,
  newReceived,
  statusOf,
  withEarliestDate,
  withOutcome,
  withOwnDecision,
  withOwnPost,
  withReceipt,
  withRequest,
} from "./received.ts";
import { parseReceipt, verifyReceipt } from "../../statements/rules/receipt.ts";
import { ann, ask, canonical, decide, end, registry } from "../../../../../tests/support/receipts.mjs";
import { decisionOn, endingOf, requestTo, SHOP } from "../../../../../tests/support/statements.mjs";

const ANN = "user:ann";
const BEN = "user:ben";

test("a device shows where a request stands, in whichever order the asker has posted", () => {
  const request = requestTo([ANN, BEN], { expiresAt: 100 });
  const [yes, no] = ["approve", "reject"].map((verdict) => decisionOn(request, ANN, "phone", { verdict }));
  const asks = (received) => withRequest(received, { request, files: [], post: "pit_1" });
  const decides = (received) => withOwnDecision(received, yes);
  const posts = (received) => withOwnPost(received, "pst_1");
  const ends = (outcome, ...decisions) => {
    const ending = endingOf(request, { outcome, decisions, at: 5 });
    return (received) => withOutcome(received, ending);
  };
  const approves = ends("approved", yes);
  for (const [expected, changes, circumstances] of [
    ["open", [asks], { now: 100 }],
    ["expired", [asks], { now: 101 }],
    ["sending", [asks, decides]],
    ["sending", [asks, decides, posts], { unsent: new Set(["pst_1"]) }],
    ["sent", [asks, decides, posts], { now: 101 }],
    ["approved", [asks, decides, approves, approves]],
    ["approved", [approves, asks], { isRetired: true }],
    ["unknown", [asks, decides], { isRetired: true }],
    ["withdrawn", [asks, decides, ends("withdrawn")]],
    ["open", [asks, ends("approved", no), ends("approved"), ends("expired")]],
    ["open", [ends("approved", no), ends("approved"), asks]],
    ["disputed", [asks, ends("withdrawn"), approves]],
    ["disputed", [ends("withdrawn"), asks, approves, ends("rejected", no)]],
  ]) {
    const received = changes.reduce((before, change) => change(before), newReceived(SHOP, request.hash));
    assert.equal(statusOf(received, { now: 1, isRetired: false, unsent: new Set(), ...circumstances }), expected);
  }
  const decided = decides(asks(newReceived(SHOP, request.hash)));
  assert.equal(withOwnDecision(decided, no).own.decision, yes);
  assert.equal(decides(ends("withdrawn")(asks(newReceived(SHOP, request.hash)))).own, undefined);
});

test("a device keeps the earliest date of exactly its statements", async () => {
  const request = ask();
  const statements = end(request, "approved", [decide(ann, request)]);
  const text = registry.receipt(statements);
  const verified = async (parsed) => ({ ...(await verifyReceipt(parsed, () => true)), parsed, files: [] });
  const [dated, undated] = [text, registry.receipt(statements, { isDated: false })].map(parseReceipt);
  const at = (time) => ({ ...dated, timestamp: { signature: "AA", time } });

  let received = withReceipt(newReceived("agent:shop", "id"), await verified(undated));
  assert.deepEqual([received.endings.length, datedReceiptOf(received)], [1, undefined]);
  received = withReceipt(withEarliestDate(received, at("2027-04-01T00:00:00Z")), await verified(dated));
  assert.equal(canonical(datedReceiptOf(received)), text);

  const earlier = at("2026-11-03T09:05:00Z");
  const signedAgain = { ...earlier, outcome: { ...dated.outcome, jws: "another" } };
  for (const other of [undated, at("2027-04-01T00:00:00Z"), signedAgain])
    assert.equal(withEarliestDate(received, other), received);
  assert.deepEqual(datedReceiptOf(withEarliestDate(received, earlier)), earlier);
});
