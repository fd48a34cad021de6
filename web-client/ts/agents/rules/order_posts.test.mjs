// Tests which posts count as a proposal, as an answer to one, or as the outcome of an order.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../../rules/content/post_context.ts";
import { parseOutcome, parseProposal, readChoice } from "./order_posts.ts";

const replyTo = `pit_${"A".repeat(43)}`;
const choiceOf = (content, context = { replyTo }) =>
  readChoice({ content: withContext(content, { at: 0, after: null, ...context }) });

test("a reply of Yes approves a proposal, and a reply of No declines it", () => {
  assert.deepEqual(choiceOf("Yes"), { replyTo, isYes: true });
  assert.deepEqual(choiceOf("No"), { replyTo, isYes: false });
});

test("a Yes that replies to no post is not an answer", () => {
  assert.equal(choiceOf("Yes", {}), undefined);
});

test("a reply with any other content is not an answer", () => {
  const withData = [
    { type: "text", text: "Yes" },
    { type: "data", value: "if it is free" },
  ];
  for (const content of ["Yes, if it is free", "Maybe", withData]) assert.equal(choiceOf(content), undefined);
});

test("a proposal needs both the name of an action and its terms", () => {
  assert.deepEqual(parseProposal({ action: "pay", terms: null }), { action: "pay", terms: null });
  assert.equal(parseProposal({ action: ["pay"], terms: 1 }), undefined);
  assert.equal(parseProposal({ action: "pay" }), undefined);
});

test("an outcome needs both the id of an order and a known status", () => {
  assert.deepEqual(parseOutcome({ order: "1", status: "done" }), { order: "1", status: "done" });
  assert.equal(parseOutcome({ order: 1, status: "done" }), undefined);
  assert.equal(parseOutcome({ order: "1", status: "paid" }), undefined);
});
