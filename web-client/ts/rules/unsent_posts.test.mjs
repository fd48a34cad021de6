import assert from "node:assert/strict";
import { test } from "node:test";
import { isAboutToSign, newestUnsentPostIds } from "./unsent_posts.ts";

const ANN = "agent:ann";
const BOB = "agent:bob";
const recorded = (postId) => ({ address: BOB, author: ANN, postId, stage: "recorded", isSigning: false });
const SIGNING = { address: BOB, author: ANN, postId: "signing", stage: "proposed", isSigning: true };
const RECOVERING = { conversations: [{ address: BOB }] };

const stateOf = (posts, more) => ({ connection: { state: "online" }, conversations: [], posts, ...more });

const conversationsWithUnsent = (state, own) => [...newestUnsentPostIds(state, own).keys()];

test("a conversation's newest unsent post represents it", () => {
  const state = stateOf([recorded("first"), recorded("second")]);
  assert.equal(newestUnsentPostIds(state, ANN).get(BOB), "second");
});

test("a proposed post counts as unsent while it is being signed or its conversation is recovering", () => {
  const signed = { ...SIGNING, isSigning: false };
  assert.deepEqual(conversationsWithUnsent(stateOf([SIGNING]), ANN), [BOB]);
  assert.deepEqual(conversationsWithUnsent(stateOf([signed]), ANN), []);
  assert.deepEqual(conversationsWithUnsent(stateOf([signed], RECOVERING), ANN), [BOB]);
  assert.deepEqual(conversationsWithUnsent(stateOf([{ ...signed, author: BOB }], RECOVERING), ANN), []);
});

test("isAboutToSign() is true only when online and signing a post that is not blocked by recovery", () => {
  assert.equal(isAboutToSign(stateOf([SIGNING])), true);
  assert.equal(isAboutToSign(stateOf([recorded("queued")])), false);
  assert.equal(isAboutToSign(stateOf([SIGNING], { connection: { state: "offline" } })), false);
  assert.equal(isAboutToSign(stateOf([SIGNING], RECOVERING)), false);
});
