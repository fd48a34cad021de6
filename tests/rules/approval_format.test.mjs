// Which posts are a request, a decision or an outcome, and how they are worded.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  decisionContent,
  signalContent,
  readDecision,
  readOutcome,
  readRequest,
} from "../../target/client-package/dist/rules/approvals/format.js";
import { contentText } from "../../target/client-package/dist/index.js";

const NOW = Date.parse("2026-10-21T12:00:00Z");
const hash = (number) => `pit_${String(number).padStart(43, "0")}`;
const text = (words) => ({ type: "text", text: words });
const data = (value) => ({ type: "data", value });
const context = (more) => data({ conclave: "context", at: NOW, after: null, ...more });
const form = (more) =>
  data({ conclave: "question", answers: { enum: ["approve", "reject"] }, deadline: NOW + 1, key: "order 7", ...more });
const FILE = {
  name: "quote.pdf",
  type: "application/pdf",
  size: 3,
  sha256: "a".repeat(64),
  digest: "b".repeat(64),
  key: "A".repeat(43),
};
const file = data({ conclave: "file", ...FILE });

test("a request has a text, files and an input, and every reader is shown all three", () => {
  const content = [text("Buy?"), file, form({ input: { total: 12 } }), context()];
  assert.deepEqual(readRequest(content), {
    key: "order 7",
    text: "Buy?",
    input: { total: 12 },
    files: [FILE],
    expiresAt: NOW + 1,
    at: NOW,
  });
  assert.match(contentText(content), /^Buy\?\n.*"quote.pdf"\n\{"total":12\}\nAsks, until .*"approve", "reject"$/);
});

test("a request with anything less or more is invalid", () => {
  for (const content of [
    [text("Buy?"), form()],
    [form(), context()],
    [text("Buy?"), text("And sell the house."), form(), context()],
    [text("Buy?"), data({ also: "the house" }), form(), context()],
    [text("Buy?"), data({ ...file.value, note: "and the house" }), form(), context()],
    [text("Buy?"), form(), file, context()],
    [text("Buy?"), form(), context({ copyOf: "agent:shop", id: "a" })],
    ...[
      { key: undefined },
      { key: "" },
      { key: "a\nb" },
      { key: "k".repeat(129) },
      { id: "and-the-house" },
      { terms: "and the house" },
      { answers: { type: "boolean" } },
      { answers: { enum: ["approve", "reject"], title: "and the house" } },
    ].map((change) => [text("Buy?"), form(change), context()]),
  ])
    assert.equal(readRequest(content), undefined, JSON.stringify(content));
});

test("a decision names one request, and only the word `approve` approves", () => {
  for (const [outcome, reason] of [["approved"], ["rejected"], ["rejected", "too dear"]]) {
    const decision = { request: hash(1), outcome, reason, at: NOW };
    assert.deepEqual(readDecision(decisionContent(decision)), decision);
  }
  const answer = (value) => data({ conclave: "answer", question: hash(1), value });
  for (const content of [
    [answer(true), context()],
    [answer("approve")],
    [text("but not really"), answer("approve"), context()],
    [answer("approve"), context({ replyTo: hash(2) })],
  ])
    assert.equal(readDecision(content), undefined, JSON.stringify(content));
});

test("an outcome names a decision unless the request has expired, and notes are sentences", () => {
  const note = (fields) => signalContent(fields, { at: NOW, after: null });
  const outcome = (word, decision) => note({ kind: "outcome", question: hash(1), outcome: word, decision });
  assert.deepEqual(readOutcome(outcome("expired", null)), {
    request: hash(1),
    outcome: "expired",
    decision: null,
    at: NOW,
  });
  for (const wrong of [outcome("approved", null), outcome("expired", hash(2)), outcome("maybe", hash(2))])
    assert.equal(readOutcome(wrong), undefined);
  assert.deepEqual(
    [outcome("approved", hash(2)), note({ kind: "received", question: hash(1) }), note({ kind: "hello" })].map(
      contentText,
    ),
    ["Reports the request as approved.", "Reports a decision as received.", "Reports a new device."],
  );
});
