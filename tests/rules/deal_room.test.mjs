// Tests the rules of examples/deal-room against a dishonest party. tests/release/deal_room.test.mjs runs the whole app.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withFindings } from "../../examples/deal-room/src/findings.js";
import { DealRecord } from "../../examples/deal-room/worker/record.js";

const DAY_MS = 86_400_000;
const WITNESSES = ["a", "b"];

/** A deal in which Ann has begun the conversation `first`, and one post is certified. */
function begun() {
  const rows = new Map();
  const record = new DealRecord({
    get: (key) => structuredClone(rows.get(key)),
    put: (key, value) => rows.set(key, structuredClone(value)),
    delete: (key) => rows.delete(key),
    list: ({ prefix }) => [...rows].filter(([key]) => key.startsWith(prefix)),
  });
  record.begin({ users: ["Ann", "Ben"], witnesses: WITNESSES });
  invite(record, "first", "ann", ["ann", "ben"]);
  record.onPost(post("first", "ann", "hello"), true, 0);
  return { record, rows };
}

const invite = (record, address, from, devices) =>
  assert.ok(record.admit({ address, from, devices, members: [...devices, ...WITNESSES] }, 0));
const post = (address, author, text, postId = text) => ({ address, author, postId, hash: text, content: text });
const entry = (one) => ({ ...one, actionSigners: [{ agent: one.author }], durabilitySigners: [] });

test("a new conversation ends the current one only with a certified post", () => {
  const { record } = begun();
  invite(record, "second", "ben2", ["ann", "ben2"]);
  record.onPost(post("second", "ben2", "new"), false, 1);
  assert.equal(record.deal.current, "first");
  record.onPost(post("second", "ben2", "new"), true, 2);
  assert.equal(record.deal.current, "second");
  record.onPost(post("first", "ann", "hello"), true, 3);
  assert.equal(record.deal.current, "second", "a repeated delivery changes nothing");
});

test("only the post with which a person returns to an ended conversation is marked", () => {
  const { record } = begun();
  invite(record, "second", "ben2", ["ann", "ben2"]);
  const posts = [post("second", "ben2", "new"), post("first", "ben", "back"), post("first", "ann", "honest")];
  for (const one of posts) record.onPost(one, true, 1);
  assert.deepEqual(
    record.postsOf("first", posts.map(entry), 2).map(({ isReturn }) => isReturn),
    [false, true, false],
  );
});

test("a text that replaces an announced one gets its own time, and no content stays", () => {
  const { record, rows } = begun();
  record.onPost(post("first", "ben", "a long text", "id"), false, 1);
  assert.equal(record.postsOf("first", [], 2)[0].content, "a long text");
  assert.equal(record.onPost(post("first", "ben", "short", "id"), true, 3), 3);
  assert.doesNotMatch(JSON.stringify([...rows.values()]), /a long text|short/);
});

test("a post that is announced on one day and proposed on the next is marked", () => {
  const { record } = begun();
  const posts = [post("first", "ann", "I cancel"), post("first", "ben", "the logo")];
  record.onPost(posts[1], false, 1);
  for (const one of posts) record.onPost(one, true, DAY_MS);
  const found = withFindings(record.postsOf("first", posts.map(entry), DAY_MS), ["ann", "ben"], DAY_MS);
  assert.deepEqual(
    found.map(({ receivedAt, isCertifiedLate }) => [receivedAt, isCertifiedLate]),
    [
      [DAY_MS, false],
      [1, true],
    ],
  );
});

test("a signature that is added later does not get the time of the post", () => {
  const { record } = begun();
  const cancel = post("first", "ann", "I cancel");
  record.onPost({ ...cancel, signedBy: ["ann", ...WITNESSES] }, true, 1);
  const history = [{ ...entry(cancel), durabilitySigners: [{ agent: "ben" }] }];
  const [found] = withFindings(record.postsOf("first", history, 2), ["ann", "ben"], 2);
  assert.deepEqual([found.readerHasIt, found.readerHadItAt], [true, undefined]);
});

test("a used-up quota is noted once, with its person and its times", () => {
  const { record } = begun();
  for (const [now, usedUpBy] of ["ben", "ben", null, "ann"].entries())
    record.onQuota({ address: "first", usedUpBy }, now);
  assert.deepEqual(record.deal.conversations[0].stops, [
    { device: "ben", at: 0, endedAt: 2 },
    { device: "ann", at: 3 },
  ]);
});

test("closing a deleted deal does not bring it back", () => {
  const { record } = begun();
  record.delete();
  record.close(1);
  assert.equal(record.deal, undefined);
});

test("a silence stays in the record after its end, also if the browser has signed", () => {
  const signers = ["ann", "ben"];
  const by = (author, certifiedAt, ...others) => ({ author, certifiedAt, signers, firstSigners: [author, ...others] });
  const silences = (now, ...posts) => withFindings(posts, ["ann", "ben"], now).map(({ silence }) => silence);
  assert.deepEqual(silences(4, by("ann", 1), by("ann", 2), by("ben", 3)), [{ until: 3 }, undefined, undefined]);
  assert.deepEqual(silences(4, by("ann", 1, "ben"), by("ann", 2, "ben")), [undefined, undefined]);
  assert.deepEqual(silences(2 * DAY_MS, by("ann", 1, "ben")), [{ until: undefined }]);
});
