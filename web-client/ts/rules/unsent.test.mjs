import assert from "node:assert/strict";
import { test } from "node:test";
import { isAboutToSign, newestUnsent, withUnsentPosts } from "./unsent.ts";

const BOB = "agent:bob";
const recorded = (postId) => ({ address: BOB, postId, stage: "recorded", isSigning: false });
const SIGNING = { address: BOB, postId: "signing", stage: "proposed", isSigning: true };
const RECOVERING = { conversations: [{ address: BOB }] };

const stateOf = (posts, more) => ({ connection: { state: "online" }, conversations: [], posts, ...more });

test("a reported post is not reported again, but a later post of its conversation is", () => {
  const posts = [recorded("first"), recorded("second")];
  const reported = [...newestUnsent(stateOf(posts)).values()];
  assert.deepEqual(withUnsentPosts(stateOf(posts), reported), []);
  assert.deepEqual(withUnsentPosts(stateOf([...posts, recorded("third")]), reported), [BOB]);
});

test("a signature that a recovery holds back counts as an unsent post", () => {
  assert.deepEqual(withUnsentPosts(stateOf([SIGNING])), []);
  assert.deepEqual(withUnsentPosts(stateOf([SIGNING], RECOVERING)), [BOB]);
});

test("a page asks before leaving only if staying would publish a signature", () => {
  assert.equal(isAboutToSign(stateOf([SIGNING])), true);
  assert.equal(isAboutToSign(stateOf([recorded("queued")])), false);
  assert.equal(isAboutToSign(stateOf([SIGNING], { connection: { state: "offline" } })), false);
  assert.equal(isAboutToSign(stateOf([SIGNING], RECOVERING)), false);
});
