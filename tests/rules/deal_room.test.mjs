// Tests the rules of examples/deal-room against a dishonest party. The files with the same name in tests/agents and
// tests/release test its witnesses and the whole app, respectively.

import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import { test } from "node:test";

// The example imports the package by name, and these tests run without a build.
registerHooks({
  resolve(specifier, context, next) {
    const [isClient, entry = "index"] = /^@conclave\/client(?:\/(\w+))?$/.exec(specifier) ?? [];
    return next(isClient ? new URL(`../../web-client/ts/${entry}.ts`, import.meta.url).href : specifier, context);
  },
});
const { findAgreement } = await import("../../examples/deal-room/rules/agreement.ts");
const { ANNOUNCED_LENGTH_MAX, Ledger } = await import("../../examples/deal-room/rules/ledger.ts");
const { describeConversation, describeDevice, describePost, describeUnrecorded } = await import(
  "../../examples/deal-room/rules/statements.ts"
);

const DAY_MS = 86_400_000;
const DEVICES = ["ann", "ben"];
const OK = ["ok", "ok"];
const WITNESSES = ["a", "b"];

/** Returns the ledger of a deal in which Ann has started the conversation `first` and one post is certified. */
function begun() {
  const rows = new Map();
  const ledger = new Ledger({
    get: (key) => structuredClone(rows.get(key)),
    put: (key, value) => rows.set(key, structuredClone(value)),
    list: ({ prefix }) => [...rows].filter(([key]) => key.startsWith(prefix)),
  });
  ledger.create({ users: ["Ann", "Ben"] }, WITNESSES);
  invite(ledger, "first", "ann", ["ann", "ben"]);
  certify(ledger, post("first", "ann", "hello"), 0);
  return ledger;
}

const invite = (ledger, address, from, devices, now = 0) =>
  assert.ok(ledger.admit({ address, from, members: [...devices, ...WITNESSES] }, devices, now));
const post = (address, author, text, postId = text) => ({
  address,
  author,
  postId,
  hash: text,
  content: [{ type: "text", text }],
});
const entry = (one) => ({ ...one, actionSigners: [{ agent: one.author }], durabilitySigners: [] });
const certify = (ledger, one, now, checks = OK) => ledger.onChecked(one.address, ledger.onPost(one, true, now), checks);
const lastNotes = (ledger) => ledger.listNotes("first").slice(1);

/** Returns the facts about a conversation between Ann and Ben. */
const factsOf = ({ notes = [], posts = [], retiredAt = {}, ...others }) => ({
  users: ["Ann", "Ben"],
  devices: DEVICES,
  changed: [],
  stops: [],
  posts,
  notes: new Map(notes.map((note) => [note.hash, note])),
  retiredAt: new Map(Object.entries(retiredAt)),
  ...others,
});
/** Returns what support is told about each recorded post. */
const statementsOn = (given) =>
  given.posts.map(({ hash }) => Array.from(describePost(factsOf(given), hash), ({ text }) => text).join(" "));
const statementsOnUnrecorded = (note, given = {}) => describeUnrecorded(factsOf(given), note).statements.join(" ");

test("a new conversation replaces the current one only once one of its posts is certified", () => {
  const ledger = begun();
  invite(ledger, "second", "ben2", ["ann", "ben2"]);
  ledger.onChecked("second", ledger.onPost(post("second", "ben2", "new"), false, 1), OK);
  assert.equal(ledger.deal.current, "first");
  const slow = ledger.onPost(post("first", "ann", "slow"), true, 1);
  certify(ledger, post("second", "ben2", "new"), 2);
  assert.equal(ledger.deal.current, "second");
  certify(ledger, post("first", "ann", "hello"), 3);
  ledger.onChecked("first", slow, OK);
  assert.equal(ledger.deal.current, "second", "a repeated delivery or a slow lookup changes nothing");
});

test("device changes are detected against each user's current device, not the last invitation", () => {
  const ledger = begun();
  invite(ledger, "unanswered", "ben", ["ann0", "ben"]);
  invite(ledger, "his phone", "ben2", ["ann", "ben2"]);
  // Ann must be able to find Ben's phone, even though no post has been certified in the conversation with it.
  assert.deepEqual(ledger.deal.devices, ["ann", "ben2"]);
  invite(ledger, "both phones", "ann2", ["ann2", "ben2"]);
  assert.deepEqual(
    ledger.deal.conversations.map(({ changed }) => changed),
    [[], ["Ann"], ["Ben"], ["Ann"]],
  );
  certify(ledger, post("first", "ben", "back on my laptop"), 1);
  assert.deepEqual(ledger.deal.devices, ["ann2", "ben"]);
});

test("returning to an old conversation does not reset the other user's current device", () => {
  const ledger = begun();
  invite(ledger, "her phone", "ann2", ["ann2", "ben"]);
  certify(ledger, post("her phone", "ann2", "my laptop is broken"), 1);
  certify(ledger, post("first", "ben", "back"), 2);
  invite(ledger, "her laptop", "ben2", ["ann", "ben2"]);
  assert.deepEqual(ledger.deal.conversations.at(-1).changed, ["Ann", "Ben"]);
});

test("certifying a post that was pending before a device switch does not undo the switch", () => {
  const ledger = begun();
  ledger.onPost(post("first", "ann", "old"), false, 1);
  invite(ledger, "second", "ann", ["ann", "ben2"]);
  certify(ledger, post("second", "ann", "new"), 2);
  certify(ledger, post("first", "ann", "old"), 3);
  assert.equal(ledger.deal.current, "second");
  assert.deepEqual(ledger.deal.devices, ["ann", "ben2"]);
});

test("a conversation with a retired or suspended device never becomes current, whoever posts in it", () => {
  const ledger = begun();
  invite(ledger, "second", "ann2", ["ann2", "ben"]);
  certify(ledger, post("second", "ann2", "new"), 1);
  certify(ledger, post("first", "ann", "the thief"), 2, ["suspended", "ok"]);
  certify(ledger, post("first", "ben", "to the thief"), 3, ["retired", "ok"]);
  assert.equal(ledger.deal.current, "second");
  assert.deepEqual(
    lastNotes(ledger).map(({ device }) => device),
    ["suspended", "ok"],
  );
});

test("a retired device's later posts are flagged and its later signatures ignored, even retroactively", () => {
  const ledger = begun();
  const posts = [
    post("first", "ben", "offer"),
    post("first", "ann", "no"),
    post("first", "ben", "again"),
    post("first", "ann", "yes"),
  ];
  for (const [now, one] of posts.entries()) certify(ledger, one, now);
  const [offer, no, again, yes] = statementsOn({
    posts: posts.map(entry),
    notes: lastNotes(ledger),
    retiredAt: { ann: 2 },
  });
  assert.match(offer, /shows that Ann's browser had this/);
  assert.doesNotMatch(no, /retired/);
  assert.match(again, /do not show that Ann's browser/);
  assert.match(yes, /already retired/);
});

test("when a user returns to an ended conversation, only that user's post is marked as a return", () => {
  const ledger = begun();
  invite(ledger, "second", "ben2", ["ann", "ben2"]);
  const posts = [post("second", "ben2", "new"), post("first", "ben", "back"), post("first", "ann", "honest")];
  for (const one of posts) certify(ledger, one, 1);
  assert.deepEqual(
    [...ledger.listNotes("second"), ...lastNotes(ledger)].map(({ isReturn }) => isReturn),
    [false, true, false],
  );
});

test("replaced posts count only against their author's size limit, and the page explains dropped text", () => {
  const ledger = begun();
  const long = (author, hash) => ({ ...post("first", author, "x".repeat(0.6 * ANNOUNCED_LENGTH_MAX), hash), hash });
  ledger.onPost(long("ben", "honest"), false, 1);
  certify(ledger, long("ben", "honest"), 1);
  ledger.onPost(long("ben", "replaced"), false, 2);
  certify(ledger, post("first", "ben", "short", "replaced"), 2);
  const dropped = ledger.onPost(long("ben", "too much"), false, 3);
  ledger.onPost(long("ann", "hers"), false, 3);
  assert.deepEqual(
    lastNotes(ledger).flatMap(({ hash, json }) => (json ? hash : [])),
    ["replaced", "hers"],
  );
  assert.match(statementsOnUnrecorded(dropped), /did not keep this text/);
});

test("an announced post is flagged for lookalike characters in its text, but not for its citations", () => {
  const ledger = begun();
  const context = { type: "data", value: { conclave: "context", at: 1, after: `pit_${"A".repeat(43)}` } };
  const isFlagged = (text) => {
    const offer = post("first", "ben", text);
    const note = ledger.onPost({ ...offer, content: [...offer.content, context] }, false, 1);
    return statementsOnUnrecorded(note).includes("could be misleading");
  };
  assert.deepEqual(["Pay to paypal", "Pay to p\u0430ypal"].map(isFlagged), [false, true]);
});

test("a post's claimed date is checked against the backend's time, not when the witness read it", () => {
  const ledger = begun();
  const cancel = post("first", "ann", "I cancel");
  cancel.content.push({ type: "data", value: { conclave: "context", at: DAY_MS, after: null } });
  const note = ledger.onPost(cancel, false, DAY_MS + 500_000);
  const isBlamed = (receivedAt) => statementsOnUnrecorded({ ...note, receivedAt }).includes("date is false");
  assert.deepEqual([DAY_MS, undefined, note.seenAt].map(isBlamed), [false, false, true]);
});

test("a post that is certified a day after it was announced is marked as certified late", () => {
  const posts = [post("first", "ann", "I cancel"), post("first", "ben", "the logo")];
  const notes = [DAY_MS, 1].map((receivedAt, index) => ({ hash: posts[index].hash, receivedAt, certifiedAt: DAY_MS }));
  const found = statementsOn({ posts: posts.map(entry), notes });
  assert.deepEqual(
    found.map((text) => text.includes("Certified late")),
    [false, true],
  );
});

test("a signature added after certification proves receipt, but not the time of receipt", () => {
  const ledger = begun();
  const cancel = post("first", "ann", "I cancel");
  certify(ledger, { ...cancel, signedBy: ["ann", ...WITNESSES] }, 1);
  const posts = [{ ...entry(cancel), durabilitySigners: [{ agent: "ben" }] }];
  assert.match(statementsOn({ posts, notes: lastNotes(ledger) })[0], /Ben's browser had this\.$/);
});

test("an exhausted quota is recorded once, with the responsible device and its start and end times", () => {
  const ledger = begun();
  for (const [now, usedUpBy] of ["ben", "ben", null, "ann"].entries())
    ledger.onQuota({ address: "first", usedUpBy }, now);
  assert.deepEqual(ledger.deal.conversations[0].stops, [
    { device: "ben", at: 0, endedAt: 2 },
    { device: "ann", at: 3 },
  ]);
  const [ended, running] = describeConversation(factsOf({ stops: ledger.deal.conversations[0].stops }));
  assert.match(ended, /^Ben used up a quota .* until /);
  assert.match(running, /^Ann used up a quota .*conversation\.$/);
});

test("closing a deleted deal does not recreate it", () => {
  const ledger = new Ledger({ get: () => undefined, put: assert.fail });
  ledger.close(1);
  assert.equal(ledger.deal, undefined);
});

/**
 * Returns the phrases on the support page that report a user as silent. Each entry of `times` is a post's author and
 * time, and `signers` lists the other devices that signed every post.
 */
function silencesOf(times, now, signers = []) {
  const posts = times.map(([author, at]) => entry(post("first", author, String(at))));
  const notes = times.map(([author, at]) => ({
    hash: String(at),
    seenAt: at,
    certifiedAt: at,
    firstSigners: [author, ...signers],
  }));
  return (
    statementsOn({ posts, notes, now })
      .join(" ")
      .match(/\w[\w ]+ silent/g) ?? []
  );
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
  const awaiting = (step, ...members) =>
    [...describeConversation(factsOf({ awaited: { for: step, members }, retiredAt: { ben: 1 } }))].join(" ");
  assert.match(awaiting("signatures", "ben"), /device of Ben was retired, and has failed to sign a post/);
  assert.doesNotMatch(awaiting("proposal", "ben"), /waiting/);
  assert.match(awaiting("signatures", "ann", "ben"), /waiting for Ann to sign/);
});

test("a device is stated to be retired, and is flagged if the Registry cannot tell, as after an erasure", () => {
  const [active, retired, ...unknown] = [{}, { retiredAt: 1 }, undefined, new Error("offline")].map((device) => [
    ...describeDevice("Ann", device),
  ]);
  assert.deepEqual(active, []);
  assert.match(retired[0].text, /^The device of Ann was retired on .*19(69|70)/);
  for (const [{ text, isWarning }] of unknown) assert.ok(isWarning && text.includes("may have been retired"), text);
});

test("a post that arrives or is certified after the deal was closed is marked", () => {
  const isMarked = (times) =>
    /after the deal was closed/.test(
      statementsOnUnrecorded({ ...post("first", "ann", "x"), ...times }, { closedAt: 5 }),
    );
  assert.deepEqual([{ receivedAt: 4 }, { receivedAt: 6 }, { receivedAt: 4, certifiedAt: 6 }].map(isMarked), [
    false,
    true,
    true,
  ]);
});

test("a witness admits only one device per user with both witnesses, up to a limit, while the deal is open", () => {
  const ledger = begun();
  const admits = (address, members, devices = DEVICES, from = "ann") =>
    ledger.admit({ address, from, members }, devices, 0);
  assert.equal(admits("a stranger", [...DEVICES, ...WITNESSES, "eve"]), false);
  assert.equal(admits("one witness", [...DEVICES, "a", "eve"]), false);
  assert.equal(admits("no active device", [...DEVICES, ...WITNESSES], [undefined, "ben"]), false);
  for (let count = 1; count < 20; count += 1) invite(ledger, `Ann's ${count}`, "ann", DEVICES);
  assert.equal(admits("Ann's last", [...DEVICES, ...WITNESSES]), false);
  invite(ledger, "Ben's first", "ben", DEVICES);
  ledger.close(1);
  assert.equal(admits("Ben's second", [...DEVICES, ...WITNESSES], DEVICES, "ben"), false);
});

/** Returns the agreement in a record of Ann's offer and Ben's answer, after `change` has altered the scene. */
function agreementAfter(change) {
  const ledger = begun();
  const posts = [post("first", "ann", "400 EUR?"), post("first", "ben", "I accept.")].map((one, index) => {
    ledger.onPost(one, false, 10 * (index + 1) - 5);
    certify(ledger, one, 10 * (index + 1));
    return { ...one, from: one.author, isNew: true, isReliable: true };
  });
  const messages = [{ marks: [] }, { marks: [] }];
  /** Inserts another post of Ben's above his answer. */
  function interject(...marks) {
    posts.splice(1, 0, { ...posts[1], ...post("first", "ben", "Thanks") });
    messages.splice(1, 0, { marks });
  }
  const device = { agent: posts[0].author, state: "active" };
  /** Retires the offer's device during the second that ends at `ms`. */
  const retire = (ms) => Object.assign(device, { state: "retired", since: new Date(ms - 1_000).toISOString() });
  change({ ledger, offer: posts[0], answer: posts[1], marks: messages[1].marks, interject, device, retire });
  const report = { messages, result: { signaturesValid: true, states: [device] } };
  return findAgreement({ address: "first", posts, report }, ledger);
}

/** Starts a second conversation before the offer, and certifies a withdrawal in it at `now`. */
function withdraw(ledger, now, checks) {
  invite(ledger, "second", "ann2", ["ann2", "ben"]);
  certify(ledger, post("second", "ann2", "I withdraw"), now, checks);
}

for (const [what, change] of Object.entries({
  "its author wrote something else first": ({ interject }) => interject(),
  "the offer's device is retired once the acceptance has arrived": ({ retire }) => retire(16),
  "the deal is closed afterwards": ({ ledger }) => ledger.close(21),
  "another conversation starts afterwards": ({ ledger }) => invite(ledger, "second", "ann2", ["ann2", "ben"], 21),
  "the deal moves afterwards": ({ ledger }) => withdraw(ledger, 21),
  "a thief posts in another conversation": ({ ledger }) => withdraw(ledger, 15, ["retired", "ok"]),
})) {
  test(`an acceptance of the other user's latest post is an agreement, even if ${what}`, () =>
    assert.deepEqual(agreementAfter(change), { offer: "400 EUR?", acceptance: "I accept." }));
}

test("common ways to say “I accept” count, but a condition, a negation or a question never does", () => {
  const counts = (text) => agreementAfter(({ answer }) => (answer.content[0].text = text)) !== undefined;
  for (const text of ["Yes, I accept", "I accept!", "Accepted", "I accept your offer", " yes i accept the offer.\n"])
    assert.ok(counts(text), text);
  for (const text of [
    "Yes",
    "I accept?",
    "I accept...",
    "Not accepted",
    "I do not accept",
    "No, I accept",
    "I accept nothing",
    "I accept your offer if it is 300",
    "Accepted, but only until Friday",
    "If it is blue:\nI accept",
    "I accept\nunless it is red",
  ])
    assert.ok(!counts(text), text);
});

const replyTo = (hash) => ({ type: "data", value: { conclave: "context", at: 1, after: null, replyTo: hash } });

for (const [what, change] of Object.entries({
  "is unreliable": ({ answer }) => (answer.isReliable = false),
  "answers an unreliable offer": ({ offer }) => (offer.isReliable = false),
  "arrived after the offer's device was retired": ({ retire }) => retire(14),
  "answers a suspended user's offer": ({ device }) => (device.state = "suspended"),
  "was in an earlier record": ({ answer }) => (answer.isNew = false),
  "follows its author's own post that crossed the offer": ({ interject }) => interject({ kind: "crossed" }),
  "follows only its author's own posts": ({ offer }) => (offer.from = "ben"),
  "answers another acceptance": ({ offer }) => (offer.content[0].text = "I accept"),
  "has a second part": ({ answer }) => answer.content.push({ type: "data", value: { euros: 300 } }),
  "was written without seeing a post": ({ marks }) => marks.push({ kind: "crossed", isWarning: false }),
  "quotes another post": ({ answer }) => answer.content.push(replyTo(`pit_${"A".repeat(43)}`)),
  "was certified after the deal was closed": ({ ledger }) => ledger.close(19),
  "follows the start of another conversation": ({ ledger }) => invite(ledger, "second", "ann2", ["ann2", "ben"], 15),
  "follows a move to another conversation": ({ ledger }) => withdraw(ledger, 20),
  "answers an offer that was withdrawn elsewhere before it was certified": ({ ledger }) => withdraw(ledger, 7),
})) {
  test(`an acceptance that ${what} is no agreement`, () => assert.equal(agreementAfter(change), undefined));
}
