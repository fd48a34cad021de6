// Tests which rows a thread shows, and which posts a message becomes, without an endpoint.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readContent, withContext } from "../../target/client-package/dist/index.js";
import { canonical } from "../../target/client-package/dist/rules/threads/address.js";
import { keepUnchanged } from "../../target/client-package/dist/app/threads/live.js";
import { copyOf, postFor } from "../../target/client-package/dist/rules/delivery/message.js";
import { outgoingOf } from "../../target/client-package/dist/rules/threads/outgoing.js";
import { arrange } from "../../target/client-package/dist/rules/threads/rows.js";

const NOW = 1_798_171_200_000;
const MINUTE = 60_000;
const [ME, MY_PHONE, LAPTOP, PHONE] = ["agent:me-laptop", "agent:me-phone", "agent:lee-laptop", "agent:lee-phone"];

let posts = 0;

/** A post that claims to be `minute` minutes younger than an hour. With a `stage`, it is not certified. */
function post(author, text, minute, { stage, postId = `pst_${posts}`, ...context } = {}) {
  const at = NOW + (minute - 60) * MINUTE;
  const content = minute === undefined ? [{ type: "text", text }] : withContext(text, { at, after: null, ...context });
  return { author, postId, content, hash: `pit_${String(posts++).padStart(43, "0")}`, ...(stage && { stage }) };
}

function segment(address, all, start = 0) {
  const entries = all.filter(({ stage }) => !stage).map((entry, index) => ({ ...entry, position: start + index }));
  return { address, entries, pending: all.filter(({ stage }) => stage), isOwnDevice: address === MY_PHONE };
}

const rowsOf = (facts) =>
  arrange({
    thread: "user:lee",
    own: ME,
    ownUser: "user:me",
    now: NOW,
    segments: [],
    copies: [],
    outgoing: [],
    devices: [],
    partyOf: (agent) => `user:${/:(\w+)/.exec(agent)[1]}`,
    verdictOf: () => "ok",
    isUnread: () => false,
    ...facts,
  }).rows;
const textsOf = (facts) => rowsOf(facts).map(({ text }) => text);

test("the posts of one message are one row, which has come as far as the furthest of them", () => {
  const outgoing = [{ id: "a", body: [{ type: "text", text: "hi" }], at: NOW }];
  const mine = (stage) => post(ME, "hi", 1, { id: "a", stage });
  const steps = [[], [mine("recorded")], [mine("recorded"), mine("proposed")], [mine("sent"), mine(undefined)]];
  const rows = steps.flatMap((step) =>
    rowsOf({ outgoing, segments: step.map((one, index) => segment([LAPTOP, PHONE][index], [one])) }),
  );
  assert.deepEqual(
    rows.map(({ status }) => status),
    ["waiting", "waiting", "sent", "certified"],
  );
  assert.equal(new Set(rows.map(({ key }) => key)).size, 1);
});

test("another member hides no row by repeating an id", () => {
  const segments = [
    segment(LAPTOP, [
      post(ME, "mine", 1, { id: "a" }),
      post(LAPTOP, "same id", 2, { id: "a", postId: "pst_same" }),
      post(LAPTOP, "same post id", 3, { id: "a", postId: "pst_same" }),
    ]),
    segment(PHONE, [post(PHONE, "other device", 4, { id: "a", postId: "pst_same" })]),
  ];
  assert.deepEqual(textsOf({ segments }), ["mine", "same id", "same post id", "other device"]);
  assert.equal(new Set(rowsOf({ segments }).map(({ key }) => key)).size, 4);
});

test("a notice is replaced by the post that is certified under its id", () => {
  const both = [post(LAPTOP, "pay", 1, { postId: "pst_a" }), post(LAPTOP, "hi", 1, { postId: "pst_a", stage: "sent" })];
  assert.deepEqual(textsOf({ segments: [segment(LAPTOP, both)] }), ["pay"]);
});

test("a copy counts only from an unretired device of the own user, and only in its thread", () => {
  const copy = (author, text, thread = "user:lee") => post(author, text, 1, { copyOf: thread });
  const late = copy(MY_PHONE, "after retiring");
  const own = segment(MY_PHONE, [
    copy(MY_PHONE, "copy"),
    copy(MY_PHONE, "to kim", "user:kim"),
    copy(ME, "my own copy"),
    post(MY_PHONE, "note to self", 2),
    late,
  ]);
  const verdictOf = ({ hash }) => (hash === late.hash ? "retired" : "ok");
  const rows = rowsOf({ copies: [own], segments: [segment(LAPTOP, [copy(LAPTOP, "forged", "user:kim")])], verdictOf });
  assert.deepEqual(
    rows.map(({ text, from, mine, status }) => [text, from, mine, status]),
    [
      ["forged", "user:lee", false, "certified"],
      ["copy", "user:me", true, "sent"],
    ],
  );
  assert.deepEqual(
    textsOf({ thread: "user:kim", copies: [segment(LAPTOP, [copy(LAPTOP, "forged", "user:kim")])] }),
    [],
  );
  assert.deepEqual(textsOf({ thread: "user:me", segments: [own] }), ["note to self"]);
});

test("a copy is never a question", () => {
  const form = { type: "data", value: { conclave: "question", answers: { type: "boolean" }, deadline: NOW } };
  const read = (more) =>
    readContent(withContext([{ type: "text", text: "Open?" }, form], { at: NOW, after: null, ...more }));
  assert.notEqual(read({ id: "a" }).question, undefined);
  assert.equal(read({ copyOf: "user:lee" }).question, undefined);
});

test("a false time moves no post within its conversation, and an absurd one is not shown", () => {
  const liar = [
    post(LAPTOP, "first", 10),
    post(LAPTOP, "dated back", 1),
    post(LAPTOP, "next year", 600_000),
    post(LAPTOP, "1970", 60 - NOW / MINUTE),
    post(LAPTOP, "no time"),
    post(LAPTOP, "last", 30),
  ];
  const rows = rowsOf({
    segments: [segment(LAPTOP, liar), segment(PHONE, [post(PHONE, "a", 5), post(PHONE, "b", 20)])],
  });
  assert.deepEqual(
    rows.map(({ text, at }) => (at === undefined ? `(${text})` : text)),
    ["a", "first", "dated back", "(next year)", "(1970)", "(no time)", "b", "last"],
  );
});

test("no row is shown from before the loaded part of any conversation", () => {
  const lost = segment(PHONE, [
    post(PHONE, "old", 1),
    post(ME, "certified on the laptop", 2, { id: "a", stage: "sent" }),
  ]);
  assert.deepEqual(textsOf({ segments: [lost, segment(LAPTOP, [post(LAPTOP, "new", 9)], 50)] }), ["new"]);
});

test("a new device has a row at its time; the own user's only in a thread that had begun", () => {
  const device = (agent, user, minute, isNew = true) => ({
    agent,
    user,
    isNew,
    registeredAt: NOW + (minute - 60) * MINUTE,
  });
  const devices = [
    device(LAPTOP, "user:lee", 0, false),
    device("agent:me-tablet", "user:me", 1),
    device(PHONE, "user:lee", 3),
    device(MY_PHONE, "user:me", 5),
  ];
  assert.deepEqual(textsOf({ devices, segments: [segment(LAPTOP, [post(LAPTOP, "a", 2), post(LAPTOP, "b", 4)])] }), [
    "a",
    "lee signed in on a new device",
    "b",
    "You signed in on a new device",
  ]);
});

test("each post of a message names what was shown from its own conversation", () => {
  const [a, b, c] = [post(LAPTOP, "a", 1), post(LAPTOP, "b", 2, { stage: "sent" }), post(PHONE, "c", 3)];
  const shown = rowsOf({
    segments: [segment(LAPTOP, [a, b, post(ME, "mine", 4, { stage: "sent" })]), segment(PHONE, [c])],
  });
  const draft = { id: "x", thread: "user:lee", at: NOW, content: a.content, shown, replyTo: shown[0] };
  const outgoing = JSON.parse(JSON.stringify(outgoingOf(draft, ME, true)));
  const made = [
    ...[LAPTOP, PHONE, "agent:lee-new"].map((to) => postFor(outgoing, to)),
    postFor(copyOf(outgoing, outgoing.thread), LAPTOP),
  ];
  assert.deepEqual(
    made.map((content) => readContent(content).context),
    [{ after: b.hash, replyTo: a.hash }, { after: c.hash }, { after: null }, { after: null, copyOf: "user:lee" }].map(
      (context) => ({ at: NOW, id: "x", ...context }),
    ),
  );
});

test("an address has one form", () => {
  assert.equal(canonical("group:zoe,bob", "agent:kim"), "group:bob,kim,zoe");
  assert.equal(canonical("group:kim,bob", "agent:kim"), "agent:bob");
  assert.equal(canonical("user:auth0|5f,7c", "agent:kim"), "user:auth0|5f,7c");
  for (const address of ["bob", "agent:kim", "agent:Bob", "agent:bob,zoe", "group:bob,bob", "user:", undefined])
    assert.equal(canonical(address, "agent:kim"), undefined, address);
});

test("a snapshot keeps every object that has not changed, also one that has moved", () => {
  const before = {
    rows: [
      { key: "a", files: [] },
      { key: "b", files: [] },
    ],
    unread: 1,
  };
  assert.equal(keepUnchanged(before, structuredClone(before)), before);
  const next = { rows: [{ key: "new" }, { key: "a", files: [] }, { key: "b", files: [], text: "" }], unread: 1 };
  const kept = keepUnchanged(before, next);
  assert.deepEqual(kept, next);
  assert.equal(kept.rows[1], before.rows[0]);
  assert.equal(kept.rows[2].files, before.rows[1].files);
});
