// Tests the rules of examples/deal-room against a dishonest party. The files with the same name in tests/agents and
// tests/release test its witnesses and the whole app, respectively.

import assert from "node:assert/strict";
import { test } from "node:test";
import { analyzePostTimes } from "../../examples/deal-room/src/findings.js";
import { ANNOUNCED_LENGTH_MAX, DealRecord } from "../../examples/deal-room/worker/record.js";
import { cardTexts, supportHtml } from "../support/support_page.mjs";

const DAY_MS = 86_400_000;
const DEVICES = ["ann", "ben"];
const OK = ["ok", "ok"];
const WITNESSES = ["a", "b"];

/** Returns the record of a deal in which Ann has started the conversation `first` and one post is certified. */
function begun() {
  const rows = new Map();
  const record = new DealRecord({
    get: (key) => structuredClone(rows.get(key)),
    put: (key, value) => rows.set(key, structuredClone(value)),
    delete: (key) => rows.delete(key),
    list: ({ prefix }) => [...rows].filter(([key]) => key.startsWith(prefix)),
  });
  record.create({ users: ["Ann", "Ben"], witnesses: WITNESSES });
  invite(record, "first", "ann", ["ann", "ben"]);
  certify(record, post("first", "ann", "hello"), 0);
  return record;
}

const invite = (record, address, from, devices) =>
  assert.ok(record.admit({ address, from, devices, members: [...devices, ...WITNESSES] }, 0));
const post = (address, author, text, postId = text) => ({
  address,
  author,
  postId,
  hash: text,
  content: [{ type: "text", text }],
});
const entry = (one) => ({ ...one, actionSigners: [{ agent: one.author }], durabilitySigners: [] });
const certify = (record, one, now, checks = OK) =>
  record.onAuthorChecked(one.address, record.onPost(one, true, now), checks);
const pageOf = (notes) => cardTexts(supportHtml({ notes, devices: DEVICES, users: ["Ann", "Ben"] }));
const lastNotes = (record) => record.listNotes("first").slice(1);

test("a new conversation replaces the current one only once one of its posts is certified", () => {
  const record = begun();
  invite(record, "second", "ben2", ["ann", "ben2"]);
  record.onAuthorChecked("second", record.onPost(post("second", "ben2", "new"), false, 1), OK);
  assert.equal(record.deal.current, "first");
  const slow = record.onPost(post("first", "ann", "slow"), true, 1);
  certify(record, post("second", "ben2", "new"), 2);
  assert.equal(record.deal.current, "second");
  certify(record, post("first", "ann", "hello"), 3);
  record.onAuthorChecked("first", slow, OK);
  assert.equal(record.deal.current, "second", "a repeated delivery or a slow lookup changes nothing");
});

test("device changes are detected against each user's current device, not the last invitation", () => {
  const record = begun();
  invite(record, "unanswered", "ben", ["ann0", "ben"]);
  invite(record, "his phone", "ben2", ["ann", "ben2"]);
  // Ann must be able to find Ben's phone, even though no post has been certified in the conversation with it.
  assert.deepEqual(record.deal.devices, ["ann", "ben2"]);
  invite(record, "both phones", "ann2", ["ann2", "ben2"]);
  assert.deepEqual(
    record.deal.conversations.map(({ changed }) => changed),
    [[], ["Ann"], ["Ben"], ["Ann"]],
  );
  certify(record, post("first", "ben", "back on my laptop"), 1);
  assert.deepEqual(record.deal.devices, ["ann2", "ben"]);
});

test("returning to an old conversation does not reset the other user's current device", () => {
  const record = begun();
  invite(record, "her phone", "ann2", ["ann2", "ben"]);
  certify(record, post("her phone", "ann2", "my laptop is broken"), 1);
  certify(record, post("first", "ben", "back"), 2);
  invite(record, "her laptop", "ben2", ["ann", "ben2"]);
  assert.deepEqual(record.deal.conversations.at(-1).changed, ["Ann", "Ben"]);
});

test("certifying a post that was pending before a device switch does not undo the switch", () => {
  const record = begun();
  record.onPost(post("first", "ann", "old"), false, 1);
  invite(record, "second", "ann", ["ann", "ben2"]);
  certify(record, post("second", "ann", "new"), 2);
  certify(record, post("first", "ann", "old"), 3);
  assert.equal(record.deal.current, "second");
  assert.deepEqual(record.deal.devices, ["ann", "ben2"]);
});

test("a conversation with a retired or suspended device never becomes current, whoever posts in it", () => {
  const record = begun();
  invite(record, "second", "ann2", ["ann2", "ben"]);
  certify(record, post("second", "ann2", "new"), 1);
  certify(record, post("first", "ann", "the thief"), 2, ["suspended", "ok"]);
  certify(record, post("first", "ben", "to the thief"), 3, ["retired", "ok"]);
  assert.equal(record.deal.current, "second");
  assert.deepEqual(
    lastNotes(record).map(({ device }) => device),
    ["suspended", "ok"],
  );
});

test("a retired device's later posts are flagged and its later signatures ignored, even retroactively", () => {
  const record = begun();
  const posts = [
    post("first", "ben", "offer"),
    post("first", "ann", "no"),
    post("first", "ben", "again"),
    post("first", "ann", "yes"),
  ];
  for (const [now, one] of posts.entries()) certify(record, one, now);
  const states = [{ agent: "ann", state: "retired", since: new Date(2).toISOString() }];
  const [offer, no, again, yes] = analyzePostTimes({ posts: posts.map(entry), states }, lastNotes(record), DEVICES, 0);
  assert.deepEqual([offer.readerHasIt, no.device, again.readerHasIt, yes.device], [true, "ok", false, "retired"]);
});

test("when a user returns to an ended conversation, only that user's post is marked as a return", () => {
  const record = begun();
  invite(record, "second", "ben2", ["ann", "ben2"]);
  const posts = [post("second", "ben2", "new"), post("first", "ben", "back"), post("first", "ann", "honest")];
  for (const one of posts) certify(record, one, 1);
  assert.deepEqual(
    [...record.listNotes("second"), ...lastNotes(record)].map(({ isReturn }) => isReturn),
    [false, true, false],
  );
});

test("replaced posts count only against their author's size limit, and the page explains dropped text", () => {
  const record = begun();
  const long = (author, hash) => ({ ...post("first", author, "x".repeat(0.6 * ANNOUNCED_LENGTH_MAX), hash), hash });
  record.onPost(long("ben", "honest"), false, 1);
  certify(record, long("ben", "honest"), 1);
  record.onPost(long("ben", "replaced"), false, 2);
  certify(record, post("first", "ben", "short", "replaced"), 2);
  const dropped = record.onPost(long("ben", "too much"), false, 3);
  record.onPost(long("ann", "hers"), false, 3);
  assert.deepEqual(
    lastNotes(record).flatMap(({ hash, json }) => (json ? hash : [])),
    ["replaced", "hers"],
  );
  assert.match(pageOf([dropped])[0], /not keep this text, because Ben/);
});

test("an announced post is flagged for lookalike characters in its text, but not for its citations", () => {
  const record = begun();
  const context = { type: "data", value: { conclave: "context", at: 1, after: `pit_${"A".repeat(43)}` } };
  const marksOf = (text) => {
    const offer = post("first", "ben", text);
    const notes = [record.onPost({ ...offer, content: [...offer.content, context] }, false, 1)];
    return supportHtml({ notes, devices: DEVICES, users: ["Ann", "Ben"] }).match(/(?<=<mark data-kind=")[^"]+/g);
  };
  assert.deepEqual(["Pay to paypal", "Pay to p\u0430ypal"].map(marksOf), [null, ["spoofing"]]);
});

test("a post's claimed date is checked against the backend's time, not when the witness read it", () => {
  const record = begun();
  const cancel = post("first", "ann", "I cancel");
  cancel.content.push({ type: "data", value: { conclave: "context", at: DAY_MS, after: null } });
  const note = record.onPost(cancel, false, DAY_MS + 500_000);
  const isBlamed = (receivedAt) => pageOf([{ ...note, receivedAt }])[0].includes("that date is false");
  assert.deepEqual([DAY_MS, undefined, note.seenAt].map(isBlamed), [false, false, true]);
});

test("a post that is certified a day after it was announced is marked as certified late", () => {
  const posts = [post("first", "ann", "I cancel"), post("first", "ben", "the logo")];
  const notes = [DAY_MS, 1].map((receivedAt, index) => ({ hash: posts[index].hash, receivedAt, certifiedAt: DAY_MS }));
  const found = analyzePostTimes({ posts: posts.map(entry) }, notes, DEVICES, DAY_MS);
  assert.deepEqual(
    found.map(({ isCertifiedLate }) => isCertifiedLate),
    [false, true],
  );
});

test("a signature added after certification proves receipt, but not the time of receipt", () => {
  const record = begun();
  const cancel = post("first", "ann", "I cancel");
  certify(record, { ...cancel, signedBy: ["ann", ...WITNESSES] }, 1);
  const posts = [{ ...entry(cancel), durabilitySigners: [{ agent: "ben" }] }];
  const [found] = analyzePostTimes({ posts }, lastNotes(record), DEVICES, 2);
  assert.deepEqual([found.readerHasIt, found.readerHadItAt], [true, undefined]);
});

test("an exhausted quota is recorded once, with the responsible device and its start and end times", () => {
  const record = begun();
  for (const [now, usedUpBy] of ["ben", "ben", null, "ann"].entries())
    record.onQuota({ address: "first", usedUpBy }, now);
  assert.deepEqual(record.deal.conversations[0].stops, [
    { device: "ben", at: 0, endedAt: 2 },
    { device: "ann", at: 3 },
  ]);
});

test("closing a deleted deal does not recreate it", () => {
  const record = begun();
  record.delete();
  record.close(1);
  assert.equal(record.deal, undefined);
});

/**
 * Returns the phrases on the support page that report a user as silent. Each entry of `times` is a post's author and
 * time, and `signers` lists the other devices that signed every post.
 */
function silencesOf(times, now, signers = []) {
  const posts = times.map(([author, at]) => entry(post("first", author, String(at))));
  const notes = times.map(([author, at]) => ({
    hash: String(at),
    certifiedAt: at,
    firstSigners: [author, ...signers],
  }));
  const messages = posts.map((_, index) => ({ number: index + 1, parts: [], marks: [] }));
  const report = { messages, findings: [], result: { posts } };
  return supportHtml({ report, notes, now, devices: DEVICES, users: ["Ann", "Ben"] }).match(/[\w ]+ silent/g) ?? [];
}
const ann = (at) => ["ann", at];
const ben = (at) => ["ben", at];

test("a user who is absent for a day or less is not reported as silent, even after several posts", () => {
  assert.deepEqual(silencesOf([ann(0), ann(1), ben(17_000)], DAY_MS), []);
  assert.deepEqual(silencesOf([ann(0), ann(1)], DAY_MS), []);
});

test("a user's silence stays in the record after it ends, even if their browser signed the posts", () => {
  const later = 2 * DAY_MS;
  assert.deepEqual(silencesOf([ann(0)], later, ["ben"]), ["Ben has been silent"]);
  assert.deepEqual(silencesOf([ann(0), ann(1), ben(later)], later, ["ben"]), ["Ben was silent"]);
  assert.deepEqual(silencesOf([ann(0), ann(later)], undefined), ["Ben has been silent"]);
});

test("the support page names a retired device's user but does not say it is waiting for that device", () => {
  const states = [{ agent: "ben", state: "retired" }];
  const report = { messages: [], findings: [], result: { posts: [], states } };
  const awaiting = (step, ...members) =>
    supportHtml({ report, awaited: { for: step, members }, devices: DEVICES, users: ["Ann", "Ben"] });
  assert.match(awaiting("signatures", "ben"), /device of Ben was retired, and has failed to sign a post/);
  assert.doesNotMatch(awaiting("proposal", "ben"), /waiting/);
  assert.match(awaiting("signatures", "ann", "ben"), /waiting for Ann to sign/);
});
