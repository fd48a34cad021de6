// Tests which rows a thread shows, and which posts a message becomes, without an endpoint.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readContent, withContext } from "../../target/client-package/dist/index.js";
import { canonical } from "../../target/client-package/dist/rules/threads/address.js";
import { keepUnchanged } from "../../target/client-package/dist/app/threads/live.js";
import { contentFor } from "../../target/client-package/dist/rules/delivery/entry.js";
import { plainPost } from "../../target/client-package/dist/rules/threads/outgoing.js";
import { arrange } from "../../target/client-package/dist/rules/threads/rows.js";
import { hashFor, unsignedMessage } from "../support/unsigned_messages.mjs";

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
  return { address, entries, pending: all.filter(({ stage }) => stage), hasOlder: start > 0 };
}

/** A signed message of Lee's laptop, with a time like that of `post`. Its parents are given by their texts. */
function message(text, minute, parents = []) {
  const at = new Date(NOW + (minute - 60) * MINUTE).toISOString();
  const content = unsignedMessage(text, { at, parents: parents.map(hashFor) });
  return { message: { hash: hashFor(text), agent: LAPTOP, content, isRetired: false }, status: "certified" };
}

const pageOf = (messages, more) => ({ messages, hasOlder: false, hasNewer: false, ...more });

const rowsOf = (facts) =>
  arrange({
    thread: "user:lee",
    own: ME,
    ownUser: "user:me",
    now: NOW,
    segments: [],
    page: pageOf([]),
    outgoing: [],
    devices: [],
    partyOf: (agent) => `user:${/:(\w+)/.exec(agent)[1]}`,
    verdictOf: () => "ok",
    isUnread: () => false,
    ...facts,
  });
const textsOf = (facts) => rowsOf(facts).map(({ text }) => text);

test("the plain posts for two devices are one row, which has come as far as the furthest of them", () => {
  const outgoing = [{ content: post(ME, "hi", 1).content }];
  const mine = (stage) => post(ME, "hi", 1, { stage });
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

test("nobody hides a row by repeating a time or a post id", () => {
  const segments = [
    segment(LAPTOP, [
      post(ME, "mine", 1),
      post(ME, "mine too", 1),
      post(LAPTOP, "same time", 1, { postId: "pst_same" }),
      post(LAPTOP, "same post id", 3, { postId: "pst_same" }),
    ]),
    segment(PHONE, [post(PHONE, "other device", 4, { postId: "pst_same" })]),
  ];
  assert.deepEqual(textsOf({ segments }), ["mine", "mine too", "same time", "same post id", "other device"]);
  assert.equal(new Set(rowsOf({ segments }).map(({ key }) => key)).size, 5);
});

test("a notice is replaced by the post that is certified under its id", () => {
  const both = [post(LAPTOP, "pay", 1, { postId: "pst_a" }), post(LAPTOP, "hi", 1, { postId: "pst_a", stage: "sent" })];
  assert.deepEqual(textsOf({ segments: [segment(LAPTOP, both)] }), ["pay"]);
});

test("a message has its row from the store, and none from its post; a signal has none", () => {
  const carrying = (content) => ({ ...post(LAPTOP, ""), content });
  const [shown, hello] = [message("signed", 2), [{ type: "data", value: { conclave: "hello" } }]];
  const posts = [post(LAPTOP, "a", 1), carrying(shown.message.content), carrying(hello), post(LAPTOP, "b", 3)];
  assert.deepEqual(textsOf({ segments: [segment(LAPTOP, posts)] }), ["a", "b"]);
  assert.deepEqual(textsOf({ segments: [segment(LAPTOP, posts)], page: pageOf([shown]) }), ["a", "signed", "b"]);
  const group = "group:lee-laptop,me-laptop,shop";
  assert.deepEqual(textsOf({ thread: group, segments: [segment(group, posts)] }), ["a", "signed", "b"]);
});

test("a false time moves no message above its parent", () => {
  const messages = [message("dated back", 1, ["question"]), message("question", 10), message("other", 5)];
  assert.deepEqual(textsOf({ page: pageOf(messages) }), ["other", "question", "dated back"]);
});

test("no plain post is shown from outside the loaded messages", () => {
  const segments = [segment(LAPTOP, [post(LAPTOP, "before", 1), post(LAPTOP, "among", 3), post(LAPTOP, "after", 5)])];
  const shown = (more) => textsOf({ segments, page: pageOf([message("a", 2), message("b", 4)], more) }).join();
  assert.equal(shown({}), "before,a,among,b,after");
  assert.equal(shown({ hasOlder: true }), "a,among,b,after");
  assert.equal(shown({ hasNewer: true }), "before,a,among,b");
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
  const lost = segment(PHONE, [post(PHONE, "old", 1), post(ME, "certified on the laptop", 2, { stage: "sent" })]);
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

test("a plain post names what was shown from its own conversation", () => {
  const [a, b, c] = [post(LAPTOP, "a", 1), post(LAPTOP, "b", 2, { stage: "sent" }), post(PHONE, "c", 3)];
  const shown = rowsOf({
    segments: [segment(LAPTOP, [a, b, post(ME, "mine", 4, { stage: "sent" })]), segment(PHONE, [c])],
  });
  const draft = { at: NOW, body: [{ type: "text", text: "yes" }], shown, replyTo: shown[0] };
  const payload = JSON.parse(JSON.stringify(plainPost(draft, ME)));
  assert.deepEqual(
    [LAPTOP, PHONE, "agent:lee-new"].map((to) => readContent(contentFor(payload, to)).context),
    [b.hash, c.hash, null].map((after) => ({ at: NOW, after, replyTo: a.hash })),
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
