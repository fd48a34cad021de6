// Tests individual state transitions of a push recipient. `../recipient.test.mjs` tests complete updates, including
// crashes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RecipientState } from "./recipient_state.ts";

const WEBHOOK = { kind: "webhook", url: "https://bot.example/" };
const INITIAL = RecipientState.initial({ id: "i", secret: "s", signingKey: "k" });
const REGISTERED = INITIAL.enabled(WEBHOOK).registered().observed(0, "first");

test("an event that changes nothing asks for no write", () => {
  assert.equal(INITIAL.disabled(), INITIAL);
  const none = new Set();
  const renewed = REGISTERED.enabled({ ...WEBHOOK })
    .observed(1, undefined)
    .sending(none)
    .acknowledged(none, 0)
    .counted(0);
  assert.equal(renewed, REGISTERED);
});

test("a new epoch and a restored backend begin a round, and the first contact does not", () => {
  const states = [REGISTERED, REGISTERED.observed(30 * 86_400_000, "first"), REGISTERED.observed(0, "restored")];
  assert.deepEqual(
    states.map(({ row }) => row.round),
    [0, 1, 1],
  );
});

test("a wrong count makes the recipient stale, unless an unanswered call may explain it", () => {
  const topics = new Set(["a"]);
  const sent = REGISTERED.sending(topics);
  assert.equal(sent.counted(1).row.phase, "registered");
  assert.equal(sent.acknowledged(topics, 1).counted(1).row.phase, "registered");
  assert.equal(sent.acknowledged(topics, 1).counted(2).row.phase, "stale");
});
