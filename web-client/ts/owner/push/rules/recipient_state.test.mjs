// Tests individual state transitions of a push recipient. `../recipient.test.mjs` tests complete updates, including
// crashes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RecipientState } from "./recipient_state.ts";

const WEBHOOK = { kind: "webhook", url: "https://bot.example/" };
const INITIAL = RecipientState.initial({ id: "i", secret: "s", signingKey: "k" });
const REGISTERED = INITIAL.afterEnable(WEBHOOK).afterRegister().withTimeAndInstance(0, "first");

test("a transition that changes nothing returns the same state, so no write is needed", () => {
  assert.equal(INITIAL.afterDisable(), INITIAL);
  const none = new Set();
  const renewed = REGISTERED.afterEnable({ ...WEBHOOK })
    .withTimeAndInstance(1, undefined)
    .withUnconfirmedTopics(none)
    .afterAcknowledgement(none, 0)
    .withTopicCount(0);
  assert.equal(renewed, REGISTERED);
});

test("a new epoch or a restored backend starts a new subscription round, but first contact does not", () => {
  const states = [
    REGISTERED,
    REGISTERED.withTimeAndInstance(30 * 86_400_000, "first"),
    REGISTERED.withTimeAndInstance(0, "restored"),
  ];
  assert.deepEqual(
    states.map(({ row }) => row.round),
    [0, 1, 1],
  );
});

test("a topic count mismatch marks the recipient stale, unless an unanswered call could explain it", () => {
  const topics = new Set(["a"]);
  const sent = REGISTERED.withUnconfirmedTopics(topics);
  assert.equal(sent.withTopicCount(1).row.phase, "registered");
  assert.equal(sent.afterAcknowledgement(topics, 1).withTopicCount(1).row.phase, "registered");
  assert.equal(sent.afterAcknowledgement(topics, 1).withTopicCount(2).row.phase, "stale");
});

test("replacing a webhook with a target that strangers may not trigger starts a new subscription round", () => {
  const browser = { kind: "browser", url: "https://push.example/" };
  assert.equal(REGISTERED.afterEnable(browser).row.round, 1);
  assert.equal(REGISTERED.afterEnable({ ...browser, requests: true }).row.round, 0);
});
