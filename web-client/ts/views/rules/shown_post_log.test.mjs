// Tests that a view detects every change that a dishonest author makes to posts it has already shown, and never flags
// an honest member.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { ShownPostLog } from "./shown_post_log.ts";
import { buildPostContext } from "./post_context.ts";
import { scaled } from "../../../../tests/support/scale.mjs";

/**
 * Creates a post from shorthand such as "b1'". The letter is the author, and a prime denotes different text under the
 * same post id, "b1".
 */
const postOf = (hash) => ({ author: hash[0], postId: hash.replaceAll("'", ""), hash });
const postsOf = (text = "") => text.split(" ").filter(Boolean).map(postOf);
const reloaded = ({ entries }) => new ShownPostLog(JSON.parse(JSON.stringify(entries)));
const many = (author, length) => Array.from({ length }, (_, at) => author + at).join(" ");

/**
 * Returns the `ShownPostLog` that results when `before` records `screen`, a string of the form "certified | pending |
 * preview".
 */
function show(before, screen) {
  const [certified, pending = [], preview = []] = screen.split("|").map(postsOf);
  let after = before;
  while (after.start < certified.length)
    after = after.reconcileWithCertified(certified.slice(after.start, after.start + 3));
  return after.recordShown({ total: certified.length, pending, preview });
}

/** Returns the `ShownPostLog` that results from showing each screen in a separate visit, with a reload after each. */
const visit = (...screens) => screens.reduce((before, screen) => reloaded(show(before, screen)), new ShownPostLog());
const discrepanciesOn = (screen, shownLog) => shownLog.discrepanciesWith(postsOf(screen.replaceAll("|", " ")));
const NO_ROWS = { own: "a", reached: [], present: [], earlier: [], setAside: new Set() };

/**
 * Returns the context fields that the `ShownPostLog` contributes to a post sent after one visit to each of `screens`.
 */
function admissionAfter(...screens) {
  const { otherPosts, meanwhile } = buildPostContext({
    ...NO_ROWS,
    ...discrepanciesOn(screens.at(-1), visit(...screens)),
  });
  if (otherPosts) return { otherPosts };
  return meanwhile.length > 0 ? { meanwhile } : undefined;
}

const SHOWN = "b0 | b1 b2";

for (const [trick, [changed, ...screens]] of Object.entries({
  "replaces posts that were already shown": ["b b1,b b2", SHOWN, "b0 b1' b2'"],
  "proposes different text for a shown post": ["b b1", SHOWN, "b0 | b1' b2"],
  "reorders posts that were already shown": ["b b2", SHOWN, "b0 b2 | b1"],
  "inserts a post above the shown posts": ["b b9", SHOWN, "b0 b9 | b1 b2"],
  "inserts a post between the shown posts": ["b b9", SHOWN, "b0 b1 b9 b2"],
  "shows a second offer and then reverts to the first": ["b b1", "| b1", "| b1'", "b1"],
  "replaces a previewed post": ["b b8", "| | b8 b9", "b1 | b8' b9"],
  "reorders previewed posts": ["b b9", "| | b8 b9", "b1 b9 b8"],
  "inserts a post above previewed posts after the gap has closed": ["b b7", "| | b8", "b1 | b8", "b1 b7 b8"],
  "replaces a shown post after 600 others have overtaken it": ["b b1", "| b1", `${many("c", 600)} b1'`],
}))
  test(`the user is warned if an author ${trick}`, () => {
    assert.equal(visit(...screens).changedRowKeys.join(), changed);
    assert.deepEqual(admissionAfter(...screens), { otherPosts: true });
  });

for (const [change, screens] of Object.entries({
  "posts from different authors are interleaved differently": ["| b1 b2 c1", "c1 d1 b1 | b2", "c1 d1 b1 b2"],
  "gaps are filled, including one within the preview": ["| | b3 c8 b9", "b1 | b3 | c8 b9", "b1 b3 b4 c8 b9"],
  "rows disappear temporarily while another tab takes over": [SHOWN, "b0", "b0 | b1", "b0 b1 b2"],
  "a tab shows an outdated state": ["b0 b1 | b2", "b0 | b1", "b0 b1 b2"],
}))
  test(`an honest change leaves the log empty: ${change}`, () => assert.deepEqual(visit(...screens).entries, []));

test("a shown post whose row has disappeared is listed in `meanwhile`, unless it is in `announced`", () => {
  assert.deepEqual(admissionAfter("b0 | | b8", "b0"), { meanwhile: ["b8"] });
  assert.deepEqual(admissionAfter(SHOWN, "b0 b1"), { meanwhile: ["b2"] });
  const context = buildPostContext({ ...NO_ROWS, reached: postsOf("b2"), ...discrepanciesOn("b0 b1", visit(SHOWN)) });
  assert.deepEqual([context.announced, context.meanwhile], [["b2"], []]);
});

test("clearReported() removes only the discrepancies that a sent post has reported", () => {
  const before = visit("| b1 c1 | d1", "b1' | c1");
  const reported = discrepanciesOn("b1' | c1", before);
  assert.deepEqual(before.clearReported(reported).entries, visit("b1' | c1").entries);
  assert.deepEqual(show(before, "b1' c1'").clearReported(reported).changedRowKeys, ["c c1"]);
});

test("a post that is set aside may vanish or return, but its author's other posts are still checked", () => {
  const log = reloaded(visit("| b1 b2 c1").setAside(postsOf("b1")));
  const changedOn = (screen) => show(log, screen).changedRowKeys;
  assert.deepEqual(discrepanciesOn("| b2 c1", log), { changed: [], absent: [] });
  assert.deepEqual(["b2 c1", "b1 b2 c1", "b2 b1 c1"].flatMap(changedOn), []);
  assert.deepEqual(["b1' b2", "b9 b2", "c1'"].flatMap(changedOn), ["b b1", "b b9", "c c1"]);
  assert.deepEqual(visit("| b1").setAside(postsOf("b1")).entries, []);
});

test("a flood of posts triggers a warning and does not grow the log beyond its limit", () => {
  const flooded = visit(`| ${many("b", 5_000)}`);
  assert.deepEqual([flooded.entries.length, flooded.changedRowKeys], [1, ["b b0"]]);
  assert.equal(visit(`| ${many("b", 99)}`, `| ${many("b", 99).replaceAll(" ", "' ")}`).changedRowKeys.length, 32);
});

test("merge() keeps entries that either tab added and drops entries that either tab removed", () => {
  const base = visit("| b1", "b1'");
  const answered = base.clearReported(discrepanciesOn("b1'", base));
  const grown = show(base, "b1' | c1");
  for (const merged of [answered.merge(base, grown), grown.merge(base, answered)])
    assert.deepEqual(merged.entries, visit("b1' | c1").entries);
});

test("the log needs a write only after 64 posts have overtaken a pending post", () => {
  const isDue = (passed) => visit("| b1", `${many("c", passed)} | b1`).differsFrom(visit("| b1"));
  assert.deepEqual([63, 64].map(isDue), [false, true]);
});

test("a new post reports a discrepancy exactly when previously shown posts changed or disappeared", () => {
  const name = fc.tuple(fc.constantFrom("b", "c"), fc.nat(2), fc.constantFrom("", "", "", "'"));
  const step = fc.record({ keeps: fc.nat(9), added: fc.array(name, { maxLength: 2 }), certifies: fc.nat(2) });
  const property = (steps) => {
    const certified = [];
    let pending = [];
    const screens = steps.map(({ keeps, added, certifies }) => {
      pending = pending.slice(0, keeps);
      for (const [author, id, prime] of added)
        if (![...certified, ...pending].some((hash) => hash.startsWith(author + id))) pending.push(author + id + prime);
      certified.push(...pending.splice(0, certifies));
      return `${certified.join(" ")} | ${pending.join(" ")}`;
    });
    const by = (author, screen) => screen.split(" ").filter((hash) => hash[0] === author);
    const goesOn = (screen) =>
      ["b", "c"].every((author) => by(author, screen).every((hash, at) => by(author, screens.at(-1))[at] === hash));
    assert.equal(admissionAfter(...screens) === undefined, screens.every(goesOn));
  };
  return fc.assert(fc.property(fc.array(step, { minLength: 1, maxLength: 6 }), property), { numRuns: scaled(2_000) });
});

/** Returns the changed posts once invitations have shown `excerpts` and the first post turns out to say "5 million". */
const changedAfterInvitations = (...excerpts) =>
  excerpts
    .reduce((log, text) => log.recordInvitation(text), new ShownPostLog())
    .reconcileWithFirstPost(postOf("b1"), "5 million")
    .discrepanciesWith(postsOf("b1")).changed;

test("the first post counts as changed if any invitation showed a different excerpt", () => {
  assert.deepEqual(changedAfterInvitations("5 million"), []);
  assert.deepEqual(changedAfterInvitations("3 million"), ["b b1"]);
  assert.deepEqual(changedAfterInvitations("5 million", "5 million", "3 million"), ["b b1"]);
});

test("at most two invitation excerpts are remembered", () => {
  assert.equal(new ShownPostLog().recordInvitation("a").recordInvitation("b").recordInvitation("c").entries.length, 2);
});
