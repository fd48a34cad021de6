// Which posts are a request, a decision or an outcome, and how they are worded.

import assert from "node:assert/strict";
import { test } from "node:test";
import { approvalContent, helloContent } from "./format.ts";
import { readContent } from "../../../../../web-client/ts/rules/content/read.ts";
import { contentText } from "../../../../../web-client/ts/rules/content/text.ts";

const AT = "2026-10-21T12:00:00.000Z";
const CONTEXT = { at: Date.parse(AT), after: null };
const HASH = "A".repeat(43);
const NAMED = { name: "quote.pdf", type: "application/pdf", size: 3, sha256: "a".repeat(64) };
const FILE = { ...NAMED, digest: "b".repeat(64), key: HASH };

const statement = (kind, by, fields) => ({
  card: { payload: "a", signatures: [{ protected: "a", signature: "a" }] },
  payload: { kind, version: 1, at: AT, by, ...fields },
  jws: "a..a",
});
const request = statement("request", "agent:shop", {
  ...{ key: "order 7", to: ["user:ann", "user:ben"], need: 1, text: "Buy?", input: { total: 12 } },
  ...{ editable: { total: { maximum: 12 } }, files: [NAMED], expiresAt: AT, salt: "A".repeat(22) },
});
const decision = statement("decision", "user:ann", {
  request: HASH,
  verdict: "approve",
  edit: { total: 9 },
  note: "less",
});
const outcome = statement("outcome", "agent:shop", { request: HASH, outcome: "edited", decisions: [HASH], note: null });

const post = (statements, files = []) => approvalContent(statements, files, CONTEXT);

test("a request's text and files are those of its post", () => {
  assert.partialDeepStrictEqual(readContent(post([request], [FILE])), {
    text: "Buy?",
    files: [FILE],
    approval: { statement: request },
  });
  assert.deepEqual(readContent(post([outcome, decision])).approval, { statement: outcome, decisions: [decision] });
});

test("every reader is shown all the words of a statement", () => {
  assert.deepEqual(contentText(post([request], [FILE])).split("\n"), [
    "Buy?",
    'Attaches a file of 3 bytes, said to be application/pdf and named "quote.pdf"',
    '{"total":12}',
    'Asks for approval, until 21 October 2026, 12:00:00 UTC, by 1 of "user:ann", "user:ben", under the key "order 7"',
    'Allows these edits: {"total":{"maximum":12}}',
  ]);
  const decides = `Decides to approve the request ${HASH}. Edit: {"total":9} Note: "less"`;
  assert.deepEqual([post([decision]), post([outcome, decision]), helloContent(0)].map(contentText), [
    decides,
    `Reports the request ${HASH} as edited.\nPasses on, as from "user:ann": ${decides}`,
    "Reports a new device.",
  ]);
});

test("a post with anything less or more is no step of an approval", () => {
  const [part, file, context] = post([request], [FILE]);
  const more = { type: "text", text: "And sell the house." };
  for (const content of [
    [part, context],
    [file, part, context],
    [more, part, file, context],
    [part, file, more, context],
    [part, file, file, context],
    [{ ...part, value: { ...part.value, also: "the house" } }, file, context],
    [part, file, { ...context, value: { ...context.value, also: "the house" } }],
    post([request], [{ ...FILE, sha256: "c".repeat(64) }]),
    post([request], [{ ...FILE, name: "invoice.pdf" }]),
    post([{ ...request, payload: { ...request.payload, terms: "and the house" } }], [FILE]),
    post([request, decision], [FILE]),
    post([decision], [FILE]),
    post([outcome]),
    post([outcome, decision, decision]),
    post([outcome, request]),
    post([]),
  ])
    assert.equal(readContent(content).approval, undefined, JSON.stringify(content));
});
