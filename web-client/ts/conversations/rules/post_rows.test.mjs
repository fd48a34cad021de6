// Tests the rows that a view shows for a conversation's posts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RowCache } from "../../views/rules/row_cache.ts";
import { appendPending, parseRowKey, rowKey, uncertifiedPosts } from "./post_rows.ts";
import { buildReportMessages } from "../../evidence/report_messages.ts";
import { withContext } from "../../rules/content/post_context.ts";

const OWN = "agent:own";
const BOB = "agent:bob";
const hashOf = (text) => `pit_${String(text).padStart(43, "0")}`;
const textPart = (text) => [{ type: "text", text }];

const post = (postId, more) => ({ author: BOB, postId, hash: hashOf(postId), content: textPart(postId), ...more });
const dated = (text, at, more) => post(text, { content: withContext(text, { at, after: null }), ...more });
const history = (...posts) =>
  posts.map((one, position) => ({ ...one, position, actionSigners: [], durabilitySigners: [] }));

function rows(entries, pending = [], more = {}) {
  const members = [
    { agent: BOB, user: "user:bob", device: more.device ?? "ok" },
    { agent: OWN, user: "user:ann", device: "ok" },
    { agent: "agent:phone", user: "user:ann", device: "ok" },
  ];
  const unvoted = pending.map((one) => ({ storedBy: [], ...one }));
  const served = appendPending(entries, unvoted).map((one) => ({ key: rowKey(one), check: "ok", ...one }));
  const inputs = { viewer: { address: OWN, user: "user:ann" }, members, start: 0, ...more };
  return [...new RowCache().buildRows(served, inputs)].flat();
}

const reportOf = (posts) =>
  buildReportMessages({
    signaturesValid: true,
    fromFirstPost: true,
    coverage: [],
    completeness: [],
    states: [],
    members: [],
    posts,
  });

const lines = (all) => all.map(({ text, status }) => `${text} ${status}`);

test("rows list certified posts in certified order regardless of their dates, then uncertified posts", () => {
  const pending = [dated("c", 1, { stage: "sent" }), dated("d", 0, { stage: "recorded", author: OWN })];
  const shown = rows(history(dated("a", 4e12), dated("b", 5)), pending);
  assert.deepEqual(lines(shown), ["a certified", "b certified", "c sent", "d waiting"]);
  assert.deepEqual(
    shown.map(({ at }) => at),
    [4e12, 5, 1, 0],
  );
});

test("a row has the same text as the export report, plus the post's date and `replyTo`", () => {
  const entries = history(
    post("a", { content: [...textPart("pay\u202e 01"), { type: "data", value: { sum: 10 } }] }),
    post("b"),
    post("c", { author: OWN, content: withContext("yes", { at: 7e11, after: hashOf("b"), replyTo: hashOf("a") }) }),
  );
  const report = reportOf(entries);
  const shown = rows(entries);
  assert.deepEqual(
    shown.map(({ text }) => text),
    report.map(({ parts }) => parts.map(({ text }) => text).join("\n")),
  );
  assert.deepEqual(
    shown.map(({ at, replyTo }) => [at, replyTo]),
    [
      [undefined, undefined],
      [undefined, undefined],
      [7e11, hashOf("a")],
    ],
  );
  assert.match(shown[0].text, /U\+202E/);
});

test("a content part in an obsolete format is shown as raw JSON in both rows and reports", () => {
  const words = "and-the-house";
  for (const value of [
    { conclave: "hello" },
    { conclave: "context", at: 1, after: null, id: words },
    { conclave: "context", at: 1, after: null, copyOf: words },
    ...["message", "want", "history", "confirmation", "question", "answer"].map((conclave) => ({ conclave, words })),
  ]) {
    const data = { type: "data", value };
    const json = JSON.stringify(value);
    const entries = history(post("a", { content: [data] }), post("b", { content: [...textPart("Yes"), data] }));
    const report = reportOf(entries);
    assert.deepEqual(
      rows(entries).map(({ text }) => text),
      [json, `Yes\n${json}`],
    );
    assert.deepEqual(
      report.map(({ parts }) => parts.map(({ text }) => text)),
      [[json], ["Yes", json]],
    );
    for (const { marks } of report) assert.match(marks[0].text, /older, newer or invalid/);
  }
});

test("a certified post replaces the announced post with the same id and keeps its row key", () => {
  const announced = post("a", { stage: "sent", hash: hashOf("lie"), content: textPart("a lie") });
  const [before] = rows([], [announced]);
  const after = rows(history(post("a")), [announced]);
  assert.deepEqual(lines(after), ["a certified"]);
  assert.equal(after[0].key, before.key);
});

test("posts with the same id from different authors get distinct row keys that parse back", () => {
  const shown = rows(history(post("a"), post("a", { author: OWN })));
  assert.deepEqual(
    shown.map(({ key }) => parseRowKey(key)),
    [
      { author: BOB, postId: "a" },
      { author: OWN, postId: "a" },
    ],
  );
  assert.equal(parseRowKey("anything"), undefined);
});

test("a post that can no longer be certified is shown as failed instead of pending", () => {
  const pending = [
    post("b", { stage: "proposed", signedBy: [] }),
    post("c", { stage: "sent" }),
    post("d", { stage: "recorded", author: OWN }),
  ];
  const ended = rows(history(post("a")), pending, { endReason: "it has ended" });
  assert.deepEqual(lines(ended), ["a certified", "b failed", "c failed", "d failed"]);
  assert.equal(ended[3].error, "it has ended");
  assert.deepEqual(lines(rows([], pending, { device: "retired" })), ["b sent", "c failed", "d waiting"]);
});

test("rows name the author's user, flag retired devices and omit posts from unaccepted devices", () => {
  const entries = history(
    post("a", { author: "agent:phone" }),
    post("b"),
    post("c", { check: "retired" }),
    post("d", { check: "unaccepted" }),
  );
  assert.deepEqual(
    rows(entries).map(({ from, mine, isRetired }) => [from, mine, isRetired]),
    [
      ["user:ann", true, false],
      ["user:bob", false, false],
      ["user:bob", false, true],
    ],
  );
});

test("a preview omits posts from other conversations and posts that the endpoint already has", () => {
  const read = post("read", { address: BOB });
  const newest = post("newest", { address: BOB });
  const previews = [
    { address: "agent:carl", posts: [post("elsewhere")] },
    { address: BOB, posts: [{ ...read, content: textPart("another text") }, newest] },
  ];
  assert.deepEqual(uncertifiedPosts({ posts: [read], previews }, BOB), { pending: [read], preview: [newest] });
});

test("a post by a suspended device is flagged like one by a retired device", () => {
  const shown = rows(history(post("a"), post("b", { check: "suspended" })));
  assert.deepEqual(
    shown.map(({ isRetired }) => isRetired),
    [false, true],
  );
});

test("a conversation's pending posts exclude those of other conversations", () => {
  const posts = [post("a", { address: BOB }), post("b", { address: "agent:eve" })];
  assert.deepEqual(uncertifiedPosts({ posts, previews: [] }, BOB).pending, [posts[0]]);
});

test("a quotation says whether the quoted post is right above the reply", () => {
  const replyTo = (name) => post("yes", { content: withContext("yes", { at: 0, after: null, replyTo: hashOf(name) }) });
  const quotationOf = (name) => rows(history(post("a"), post("b"), replyTo(name)))[2].quotation;
  assert.deepEqual([quotationOf("a").isRightAbove, quotationOf("b").isRightAbove], [false, true]);
});

test("a reply to an unknown post is marked as stray only if all earlier posts are loaded", () => {
  const content = withContext("yes", { at: 0, after: null, replyTo: hashOf("unknown") });
  const [entry] = history(post("yes", { content }));
  const kindsAt = (position) => rows([{ ...entry, position }])[0].marks.map(({ kind }) => kind);
  assert.deepEqual([kindsAt(0), kindsAt(5)], [["stray-reply"], []]);
});
