// Tests the rules for a thread's old messages: from when on a device has had its user's, who asks for them, and how far they have come.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CONTENT_BYTES_MAX, encodeContent } from "../../target/client-package/dist/rules/content/encode.js";
import { readContent } from "../../target/client-package/dist/rules/content/read.js";
import { signalContent } from "../../target/client-package/dist/rules/messages/message.js";
import {
  historyOf,
  needsHistory,
  NO_SHARING,
  onePostOf,
  openRequests,
  progressOf,
  sinceIn,
  withAnswered,
  withRequest,
  withTransfer,
} from "../../target/client-package/dist/rules/messages/sharing.js";
import { withReport } from "../../target/client-package/dist/rules/messages/since.js";
import { hashFor, unsignedMessage } from "../support/unsigned_messages.mjs";

const [MINUTE, DAY] = [60_000, 86_400_000];
const [LAPTOP, PHONE] = ["agent:laptop", "agent:phone"];

/** Its times are in days. */
const device = (agent, registered, opened = registered) => ({
  agent,
  registeredAt: registered * DAY,
  openedAt: opened * DAY,
});
const report = (stored, ...devices) => withReport(stored, LAPTOP, devices, 100 * DAY);

test("only a user's first device has had all its user's messages", () => {
  assert.equal(report(undefined, device(LAPTOP, 1), device(PHONE, 2)).since, 0);
  assert.equal(report(undefined, device(PHONE, 1), device(LAPTOP, 2)).since, 2 * DAY + MINUTE);
  assert.equal(report(undefined, device(LAPTOP, 1), device(PHONE, 1)).since, DAY + MINUTE, "at the same time");
  assert.equal(report(undefined).since, 100 * DAY + MINUTE, "not listed");
});

test("a device that was idle has missed something only if its user has used another one meanwhile", () => {
  const stored = { since: 0, openedAt: 10 * DAY };
  const after = (opened, other) => report(stored, device(LAPTOP, 1, opened), other);
  assert.deepEqual(after(39, device(PHONE, 2, 20)), { since: 0, openedAt: 39 * DAY });
  // It has been idle from day 40 on.
  assert.equal(after(50, device(PHONE, 2, 45)).since, 50 * DAY + MINUTE);
  assert.equal(after(50, device(PHONE, 2, 38)).since, 0);
  assert.equal(after(100, device(PHONE, 2, 38)).since, 100 * DAY + MINUTE, "the notices may have expired");
  assert.equal(after(50, device(PHONE, 2, 39.5)).since, 50 * DAY + MINUTE, "it may have stayed open for a day");
  assert.equal(after(50, { ...device(PHONE, 2, 39.5), retiredAt: 39.9 * DAY }).since, 0);
  assert.equal(report(undefined, device(LAPTOP, 1, 50), device(PHONE, 2, 45)).since, 50 * DAY + MINUTE);
  const five = [..."abcde"].map((name) => device(name, 2, 11));
  assert.equal(report(stored, device(LAPTOP, 1, 12), ...five).since, 12 * DAY + MINUTE, "they have pushed it out");
});

const request = (device, from = "user:lee", post = device) => ({ device, from, post, at: 0, isOpen: true });
const asking = (sharing, now = 0) => openRequests(sharing, now).map(({ device }) => device);

test("a request is open until it is answered or 30 days old, and only a new post opens it again", () => {
  const asked = withRequest(NO_SHARING, request(PHONE));
  assert.deepEqual([asking(asked, 30 * DAY - 1), asking(asked, 30 * DAY)], [[PHONE], []]);
  const answered = withAnswered(asked, PHONE);
  assert.deepEqual(asking(withRequest(answered, request(PHONE))), []);
  assert.deepEqual(asking(withRequest(answered, request(PHONE, "user:lee", "another post"))), [PHONE]);
});

test("a member's many devices push out only their own requests", () => {
  const flood = [..."abcdefgh"].map((name) => request(name));
  assert.deepEqual(asking([request(PHONE, "user:kim"), ...flood].reduce(withRequest, NO_SHARING)), [PHONE, ..."defgh"]);
});

/** Receives these posts of a history of nine messages, whose sender's `since` is 5. */
const received = (instead, ...posts) =>
  posts.reduce(
    (sharing, [start, end]) =>
      withTransfer(sharing, { device: PHONE, from: "user:me", at: 7 }, { start, end, total: 9, since: 5 }, instead),
    NO_SHARING,
  );

test("a transfer shows its progress, which neither a hole nor a repeated post moves", () => {
  const progress = (...posts) => progressOf(received(undefined, ...posts), "user:me", 7);
  assert.deepEqual(progress([0, 3], [6, 9]), { done: 3, total: 9 });
  assert.deepEqual(progress([0, 3], [3, 6], [0, 3]), { done: 6, total: 9 });
  assert.equal(progress([0, 3], [3, 9]), undefined);
  assert.equal(progressOf(received(undefined, [0, 3]), "user:me", 7 + DAY), undefined, "its sender is silent");
  assert.equal(progressOf(received(undefined, [0, 3]), "user:other", 7), undefined, "nobody asked that member");
});

test("only a whole transfer from the own user hands on an earlier `since`, until the device has been idle", () => {
  assert.equal(sinceIn(received(50, [0, 3], [3, 9]), 50), 5);
  assert.equal(sinceIn(received(50, [0, 3], [3, 9]), 80), 80);
  assert.equal(sinceIn(received(50, [0, 3], [6, 9]), 50), 50);
  assert.equal(sinceIn(received(undefined, [0, 9]), 50), 50);
  assert.equal(sinceIn(received(2, [0, 9]), 2), 2);
});

test("a later device asks once, again after 30 days without an answer, and again when it has been idle", () => {
  assert.deepEqual([needsHistory(NO_SHARING, 0, 9), needsHistory(NO_SHARING, 1, 9)], [false, true]);
  const [unanswered, answered] = [NO_SHARING, received(undefined, [0, 9])].map((one) => ({ ...one, askedAt: 0 }));
  assert.deepEqual([needsHistory(unanswered, 1, 30 * DAY - 1), needsHistory(unanswered, 1, 30 * DAY)], [false, true]);
  assert.deepEqual([needsHistory(answered, 1, 40 * DAY), needsHistory(answered, 40 * DAY, 40 * DAY)], [false, true]);
});

test("every page of a history fits into a post, and skips no message", () => {
  for (const lengths of [[1], [500], [14_000], [24_500, 1], [1, 1, 24_500, 24_500]]) {
    const all = Array.from({ length: 40 }, (_, number) => ({
      hash: hashFor(number),
      content: unsignedMessage("x".repeat(lengths[number % lengths.length])),
      isRetired: true,
    }));
    const page = onePostOf(all);
    assert.deepEqual(page, all.slice(0, page.length || 1));
    const history = historyOf(hashFor("thread"), page, { start: 1e6, end: 1e6, total: 1e6, since: Date.UTC(2100, 0) });
    const posted = encodeContent(signalContent(history));
    assert.ok(Buffer.byteLength(posted) <= CONTENT_BYTES_MAX, String(lengths));
    assert.deepEqual(readContent(JSON.parse(posted)).signal, { ...history, retired: page.map(({ hash }) => hash) });
  }
});
