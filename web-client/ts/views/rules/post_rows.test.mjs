// Tests what a view shows of a conversation: its rows, its window of loaded posts, and its position in the conversation
// list.

import assert from "node:assert/strict";
import { test } from "node:test";
import { pickLastPost, nextSortPosition, sortingTime } from "../../conversations/rules/list.ts";
import { RowCache } from "./row_cache.ts";
import { appendPending, parseRowKey, uncertifiedPosts } from "../../conversations/rules/post_rows.ts";
import { planMarkRead, unreadHashes } from "../../conversations/rules/unread.ts";
import { moveWindow } from "../../conversations/rules/history_window.ts";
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
  const facts = { viewer: { address: OWN, user: "user:ann" }, members, checks: new Map(), unread: new Set() };
  return [
    ...new RowCache().buildRows(appendPending(entries, pending), { ...facts, start: 0, arrivals: new Map(), ...more }),
  ];
}

const reportOf = (posts) =>
  buildReportMessages({ signaturesValid: true, fromFirstPost: true, completeness: [], states: [], members: [], posts });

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
  const entries = history(post("a", { author: "agent:phone" }), post("b"), post("c"), post("d"));
  const checks = new Map([
    [entries[2], "retired"],
    [entries[3], "unaccepted"],
  ]);
  assert.deepEqual(
    rows(entries, [], { checks }).map(({ from, mine, isRetired }) => [from, mine, isRetired]),
    [
      ["user:ann", true, false],
      ["user:bob", false, false],
      ["user:bob", false, true],
    ],
  );
});

test("unreadHashes() excludes seen posts, the user's own posts and posts from unaccepted devices", () => {
  const members = [
    { agent: BOB, user: undefined, device: "ok" },
    { agent: "agent:held", user: "user:bob", device: "unaccepted" },
    { agent: "agent:phone", user: "user:ann", device: "ok" },
  ];
  const delivery = (id, more) => ({ author: BOB, hash: hashOf(id), ...more });
  const deliveries = [
    delivery("a"),
    delivery("seen"),
    delivery("held", { author: "agent:held" }),
    delivery("mine", { author: "agent:phone" }),
  ];
  const marks = { deliveries, seen: new Set([hashOf("seen")]) };
  const unread = unreadHashes(marks, [post("a"), post("b")], members, { address: OWN, user: "user:ann" });
  assert.deepEqual([...unread], [hashOf("a"), hashOf("b")]);
});

test("marking rows as read acknowledges neither unshown rows nor the unread posts of other pages", () => {
  const unread = new Set(["older", "a", "b", "c", "newer", "announced"].map(hashOf));
  const loaded = rows(history(post("a"), post("b"), post("c")), [post("announced", { stage: "sent" })], { unread });
  const marks = (read, more = []) => {
    const deliveries = ["older", "a", "b", "c", ...more].map((id) => ({ id, hash: hashOf(id) }));
    const { see, acknowledge } = planMarkRead(new Set(read.map(hashOf)), { rows: loaded, unread, deliveries });
    return [see, acknowledge.map(({ id }) => id)];
  };
  assert.deepEqual(marks(["a", "c"], ["newer"]), [[], ["a", "c"]]);
  assert.deepEqual(marks(["announced"]), [[hashOf("announced")], []]);
  assert.deepEqual(marks(["older"]), [[], ["older"]]);
  assert.deepEqual(marks(["a"], ["from the user's other device"]), [[], ["a", "from the user's other device"]]);
});

test("marking a post as read stores its hash if its delivery has not been loaded yet", () => {
  const loaded = rows(history(post("a")), [post("a", { stage: "sent" })], { unread: new Set([hashOf("a")]) });
  const marks = planMarkRead(new Set([hashOf("a")]), { rows: loaded, unread: new Set(), deliveries: [] });
  assert.deepEqual(marks, { see: [hashOf("a")], acknowledge: [] });
});

test("pickLastPost() prefers an announced post only if it is newer and not dated in the future", () => {
  const last = (entries, at) => pickLastPost(rows(entries, [dated("announced", at, { stage: "sent" })]), 100)?.text;
  const entries = history(dated("certified", 50));
  assert.deepEqual(
    [40, 60, 200].map((at) => last(entries, at)),
    ["certified", "announced", "certified"],
  );
  assert.equal(last([], 200), "announced");
});

test("the conversation list uses a post's backend arrival time instead of its author's date", () => {
  const arrivals = new Map([
    [hashOf("postdated"), 50],
    [hashOf("backdated"), 60],
  ]);
  const shown = rows(history(dated("postdated", 9_000)), [dated("backdated", 1, { stage: "sent" })], { arrivals });
  assert.equal(pickLastPost(shown, 100).text, "backdated");
  assert.equal(nextSortPosition(undefined, shown[1], 1, 100).time, 60);
});

test("the window tracks the newest posts except after a jump, and is clamped to the history", () => {
  const after = (...moves) =>
    Object.values(moves.reduce((window, move) => moveWindow(window, move, 100, 10), undefined));
  assert.deepEqual(after("stay"), [90, Infinity]);
  assert.deepEqual(after("older", "older"), [70, Infinity]);
  assert.deepEqual(after({ at: 2 }), [0, 7]);
  assert.deepEqual(after({ at: 80 }, "newer", "older"), [65, 95]);
  assert.deepEqual(after({ at: 80 }, "newer", "newer"), [75, Infinity]);
  assert.deepEqual(after({ at: 20 }, "newest"), [90, Infinity]);
  assert.deepEqual(after("newest", "previous"), [80, 90]);
  assert.deepEqual(moveWindow(undefined, "older", 0, 10), { start: 0, end: Infinity });
});

test("a false post date cannot pin a conversation to the top of the list or move it down", () => {
  const first = nextSortPosition(undefined, { hash: "a", at: 9_000 }, 1, 100);
  assert.deepEqual(first, { posts: 1, hash: "a", time: 100 });
  assert.equal(nextSortPosition(first, { hash: "a", at: 9_000 }, 1, 500).time, 100);
  assert.equal(nextSortPosition(first, undefined, 2, 500).time, 100);
  assert.equal(nextSortPosition(first, { hash: "b", at: 1 }, 2, 500).time, 100);
  assert.equal(nextSortPosition(first, { hash: "b", at: 300 }, 2, 500).time, 300);
  assert.equal(nextSortPosition(first, { hash: "b", at: undefined }, 2, 500).time, 500);
  assert.deepEqual([sortingTime(first, true), sortingTime(undefined, false)], [100, 0]);
  assert.ok(sortingTime(undefined, true) > Date.now());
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

test("marking rows as read after jumping to an older page does not acknowledge skipped posts", () => {
  const deliveries = ["offer", "correction", "question"].map((hash) => ({ hash }));
  const { acknowledge } = planMarkRead(new Set(["question"]), {
    rows: [{ hash: "offer" }],
    unread: new Set(["offer", "correction", "question"]),
    deliveries,
  });
  assert.deepEqual(acknowledge, [{ hash: "question" }]);
});

test("a post by a suspended device is flagged like one by a retired device", () => {
  const entries = history(post("a"), post("b"));
  const shown = rows(entries, [], { checks: new Map([[entries[1], "suspended"]]) });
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
