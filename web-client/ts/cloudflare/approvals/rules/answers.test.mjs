import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../../../rules/content/post_context.ts";
import { explainNotOpen, findRefusal } from "./answers.ts";

const YES = { isDirect: true, isExpired: false, stated: "Order tea", current: "Order tea", distance: 20, pending: 2 };

test("a Yes at the limits of distance and pending orders is accepted", () => {
  assert.equal(findRefusal(YES), undefined);
});

for (const [refusal, facts] of /** @type {const} */ ([
  ["notDirect", { isDirect: false }],
  ["expired", { isExpired: true }],
  ["changed", { current: "Order tea for €100" }],
  ["changed", { current: undefined }],
  ["overtaken", { distance: -1 }],
  ["tooDistant", { distance: 21 }],
  ["tooManyOrders", { pending: 3 }],
]))
  test(`a Yes with ${Object.entries(facts)} is refused as ${refusal}`, () => {
    assert.equal(findRefusal({ ...YES, ...facts }), refusal);
  });

const AGENT = "agent:shop";
const hashOf = (name) => `pit_${name.padEnd(43, "A")}`;
/** @returns {any} */
const proposal = (name, author = AGENT) => ({
  hash: hashOf(name),
  author,
  content: [{ type: "data", value: { action: "order", terms: {} } }],
});
/** @returns {any} */
const yesTo = (target, name) => ({
  hash: hashOf(name),
  author: "agent:ann",
  content: withContext("Yes", { at: 0, after: null, replyTo: hashOf(target) }),
});
const answer = yesTo("tea", "answer");
const bensAnswer = { ...yesTo("tea", "first"), author: "agent:ben" };

for (const [cause, situation, recent, hasOpen] of /** @type {const} */ ([
  ["notProposal", "its target is not in the history", [answer], true],
  ["notProposal", "the only proposal is not its target", [proposal("pie"), answer], true],
  ["notProposal", "its target is ordinary text", [{ ...proposal("tea"), content: [] }, answer], false],
  ["notProposal", "the user wrote the proposal", [proposal("tea", "agent:ann"), answer], false],
  ["answered", "another answer came first", [proposal("tea"), yesTo("tea", "first"), proposal("pie"), answer], true],
  ["replaced", "another proposal came first", [proposal("tea"), proposal("pie"), yesTo("tea", "late"), answer], false],
  ["replaced", "the newer proposal is not certified yet", [proposal("tea"), answer], true],
  ["closed", "the only other answer is later", [proposal("tea"), answer, yesTo("tea", "later")], false],
  ["closed", "the earlier answer is another member's", [proposal("tea"), bensAnswer, answer], false],
  ["closed", "the earlier answer is to another post", [proposal("tea"), yesTo("pie", "first"), answer], false],
]))
  test(`an answer is refused as ${cause} if ${situation}`, () => {
    assert.equal(explainNotOpen(answer, recent, AGENT, hasOpen), cause);
  });
