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
 * Returns the recollection `before` after it has seen `screen`, a string of the form "certified | pending | preview".
 */
function show(before, screen) {
  const [certified, pending = [], preview = []] = screen.split("|").map(postsOf);
  let after = before;
  while (after.start < certified.length)
    after = after.reconcileWithCertified(certified.slice(after.start, after.start + 3));
  return after.recordShown({ total: certified.length, pending, preview });
}

/** Returns the recollection that results from showing each screen in a separate visit, with a reload after each. */
const visit = (...screens) => screens.reduce((before, screen) => reloaded(show(before, screen)), new ShownPostLog());
const discrepanciesOn = (screen, shownLog) => shownLog.discrepanciesWith(postsOf(screen.replaceAll("|", " ")));
const NO_ROWS = { own: "a", reached: [], present: [], earlier: [] };

/** Returns the context fields that the recollection contributes to a post sent after one visit to each of `screens`. */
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
  "replaces his posts": ["b b1,b b2", SHOWN, "b0 b1' b2'"],
  "proposes another text": ["b b1", SHOWN, "b0 | b1' b2"],
  "reorders his posts": ["b b2", SHOWN, "b0 b2 | b1"],
  "puts a post above them": ["b b9", SHOWN, "b0 b9 | b1 b2"],
  "puts a post between them": ["b b9", SHOWN, "b0 b1 b9 b2"],
  "shows a second offer, and returns to his first": ["b b1", "| b1", "| b1'", "b1"],
  "replaces a post of a preview": ["b b8", "| | b8 b9", "b1 | b8' b9"],
  "reorders the posts of a preview": ["b b9", "| | b8 b9", "b1 b9 b8"],
  "puts a post above those of a preview, once the gap has closed": ["b b7", "| | b8", "b1 | b8", "b1 b7 b8"],
  "lets 600 posts overtake his, and then replaces it": ["b b1", "| b1", `${many("c", 600)} b1'`],
}))
  test(`she is warned if an author ${trick}`, () => {
    assert.equal(visit(...screens).changedRowKeys.join(), changed);
    assert.deepEqual(admissionAfter(...screens), { otherPosts: true });
  });

for (const [change, screens] of Object.entries({
  "another order among authors": ["| b1 b2 c1", "c1 d1 b1 | b2", "c1 d1 b1 b2"],
  "a gap that fills, also within the preview": ["| | b3 c8 b9", "b1 | b3 | c8 b9", "b1 b3 b4 c8 b9"],
  "rows that go while another tab takes over": [SHOWN, "b0", "b0 | b1", "b0 b1 b2"],
  "a tab that is behind": ["b0 b1 | b2", "b0 | b1", "b0 b1 b2"],
}))
  test(`an honest change leaves no entry: ${change}`, () => assert.deepEqual(visit(...screens).entries, []));

test("her post names a post whose row has gone, unless it had reached her", () => {
  assert.deepEqual(admissionAfter("b0 | | b8", "b0"), { meanwhile: ["b8"] });
  assert.deepEqual(admissionAfter(SHOWN, "b0 b1"), { meanwhile: ["b2"] });
  const context = buildPostContext({ ...NO_ROWS, reached: postsOf("b2"), ...discrepanciesOn("b0 b1", visit(SHOWN)) });
  assert.deepEqual([context.announced, context.meanwhile], [["b2"], []]);
});

test("an answer forgets only what it has admitted", () => {
  const before = visit("| b1 c1 | d1", "b1' | c1");
  const reported = discrepanciesOn("b1' | c1", before);
  assert.deepEqual(before.clearReported(reported).entries, visit("b1' | c1").entries);
  assert.deepEqual(show(before, "b1' c1'").clearReported(reported).changedRowKeys, ["c c1"]);
});

test("a flood fits one stored value, and is not forgotten in silence", () => {
  const flooded = visit(`| ${many("b", 5_000)}`);
  assert.deepEqual([flooded.entries.length, flooded.changedRowKeys], [1, ["b b0"]]);
  assert.equal(visit(`| ${many("b", 99)}`, `| ${many("b", 99).replaceAll(" ", "' ")}`).changedRowKeys.length, 32);
});

test("a merge keeps what either tab has added, and drops what either has removed", () => {
  const base = visit("| b1", "b1'");
  const answered = base.clearReported(discrepanciesOn("b1'", base));
  const grown = show(base, "b1' | c1");
  for (const merged of [answered.merge(base, grown), grown.merge(base, answered)])
    assert.deepEqual(merged.entries, visit("b1' | c1").entries);
});

test("posts that pass an absent author's seldom cost a write", () => {
  const isDue = (passed) => visit("| b1", `${many("c", passed)} | b1`).differsFrom(visit("| b1"));
  assert.deepEqual([63, 64].map(isDue), [false, true]);
});

test("whatever liars do between visits, her post admits nothing only if each author's posts go on as they were shown", () => {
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
