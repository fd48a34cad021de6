// Tests that a post's context covers everything that its author was shown, and that a dishonest member cannot
// circumvent it.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { ShownPostLog } from "./shown_post_log.ts";
import { RowCache } from "./row_cache.ts";
import { needsEarlierPosts } from "./earlier_posts.ts";
import { buildPostContext, lastCertifiedBeforeGap, START } from "./post_context.ts";
import { isNoteMarkKind } from "../../rules/display/informational_post_marks.ts";
import { buildReportMessages } from "../../evidence/report_messages.ts";
import { withContext } from "../../rules/content/post_context.ts";
import { readContent } from "../../rules/content/read.ts";
import { postOrderMarks } from "../../rules/display/post_order_warnings.ts";
import { Transcript } from "../../rules/display/transcript.ts";
import { scaled } from "../../../../tests/support/scale.mjs";

const ANN = "agent:ann";
const BEN = "agent:ben";
const CEM = "agent:cem";
const FACTS = { viewer: { address: ANN }, members: [], start: 0 };

const post = (author, text, context) => ({
  author,
  postId: text,
  hash: `pit_${createHash("sha256").update(`${author} ${text}`).digest("base64url")}`,
  content: context ? withContext(text, { at: 1, ...context }) : [{ type: "text", text }],
  check: "ok",
});
const announced = (posts) => posts.map((one) => ({ ...one, stage: "sent", storedBy: [] }));
const previewed = (posts) => announced(posts).map((one) => ({ ...one, isPreview: true }));
const certified = (posts) =>
  posts.map((one, position) => ({
    ...one,
    position,
    actionSigners: [],
    durabilitySigners: [],
  }));
const rowsOf = (posts, facts, cache = new RowCache()) => [...cache.buildRows(posts, { ...FACTS, ...facts })].flat();
const NO_FACTS = { own: ANN, earlier: [], changed: [], absent: [], setAside: new Set() };
const contextBelow = (rows, facts) => buildPostContext({ ...NO_FACTS, reached: rows, present: rows, ...facts });
const yesTo = (rows, facts) => post(ANN, "yes", contextBelow(rows, facts));
const yesBelow = (history, pending) => yesTo(rowsOf([...certified(history), ...announced(pending)]));
const kindsOf = (yes, shown) => shown.find(({ hash }) => hash === yes.hash).marks.map(({ kind }) => kind);

/**
 * Returns the kinds of the marks on the post `yes` in `history`, and asserts that the page's rows and the export report
 * agree on them.
 */
function marksOf(yes, history) {
  const posts = certified(history);
  const messages = buildReportMessages({
    signaturesValid: true,
    fromFirstPost: true,
    completeness: [],
    coverage: [],
    states: [],
    members: [],
    posts,
  });
  const kinds = messages[history.findIndex(({ hash }) => hash === yes.hash)].marks.map(({ kind }) => kind);
  assert.deepEqual(kindsOf(yes, rowsOf(posts)), kinds);
  return kinds;
}

const [HELLO, FIVE, THREE, ACCEPT] = ["Hello", "5 million", "3 million", "Accept?"].map((text) => post(BEN, text));
const ASIDE = post(CEM, "Lunch?");
const YES = yesBelow([HELLO], [FIVE, ASIDE, ACCEPT]);

for (const [name, posts, kinds] of [
  ["are certified as they were shown", [FIVE, ASIDE, ACCEPT, YES], []],
  ["are interleaved differently", [ASIDE, FIVE, ACCEPT, YES], ["reordered"]],
  ["include one that was replaced", [THREE, ASIDE, ACCEPT, YES], ["missing"]],
  ["are reordered", [ACCEPT, ASIDE, FIVE, YES], ["reordered"]],
  ["have another post inserted among them", [FIVE, THREE, ASIDE, ACCEPT, YES], ["crossed"]],
  ["include one that is certified twice", [FIVE, ASIDE, ACCEPT, FIVE, YES], ["crossed"]],
  ["include one that is withheld", [ASIDE, ACCEPT, YES], ["missing"]],
  ["are followed by one that its author has not seen", [FIVE, ASIDE, ACCEPT, THREE, YES], ["crossed"]],
  ["are certified after it", [FIVE, ASIDE, YES, ACCEPT], ["overtaking"]],
]) {
  test(`a reply is marked only for discrepancies when the announced posts it answers ${name}`, () => {
    assert.deepEqual(marksOf(YES, [HELLO, ...posts]), kinds);
  });
}

test("`crossed` and `reordered` marks identify exactly the inserted or reordered posts", () => {
  const markBelow = (...posts) => rowsOf(certified([HELLO, ...posts, YES])).at(-1).marks;
  assert.deepEqual(markBelow(FIVE, THREE, ASIDE, ACCEPT), [{ kind: "crossed", isWarning: false, first: 3, last: 3 }]);
  assert.deepEqual(markBelow(FIVE, ACCEPT, ASIDE), [{ kind: "reordered", isWarning: false, order: [4, 3] }]);
  assert.deepEqual(rowsOf(certified([FIVE, HELLO, ASIDE, ACCEPT, YES])).at(-1).marks, [
    { kind: "reordered", isWarning: false, order: [2, 1] },
  ]);
});

test("the post that a reply quotes counts as seen, but the posts around it do not", () => {
  const history = [HELLO, FIVE, THREE];
  for (const [context, unseen] of [
    [{ after: FIVE.hash, replyTo: THREE.hash }, undefined],
    [{ after: FIVE.hash, meanwhile: [THREE.hash], replyTo: THREE.hash }, undefined],
    [{ after: null, announced: [HELLO.hash, THREE.hash], replyTo: FIVE.hash }, undefined],
    [
      { after: null, replyTo: THREE.hash },
      { first: 1, last: 2 },
    ],
    [
      { after: HELLO.hash, replyTo: FIVE.hash },
      { first: 3, last: 3 },
    ],
  ]) {
    const yes = post(ANN, "yes", context);
    const marks = unseen ? [{ kind: "crossed", isWarning: false, ...unseen }] : [];
    assert.deepEqual(rowsOf(certified([...history, yes])).at(-1).marks, marks);
    assert.deepEqual(marksOf(yes, [...history, yes]), unseen ? ["crossed"] : []);
  }
});

test("a post that is set aside is not listed, and gives the reply a note if it is certified ahead of it", () => {
  const rows = rowsOf([...certified([HELLO]), ...announced([FIVE, THREE])]);
  const setAside = new Set([FIVE.hash]);
  const yes = yesTo(rows, { setAside });
  assert.deepEqual(marksOf(yes, [HELLO, THREE, yes]), []);
  assert.deepEqual(marksOf(yes, [HELLO, FIVE, THREE, yes]), ["crossed"]);
  assert.deepEqual(contextBelow(rows, { setAside, reached: [], absent: [FIVE.hash] }).meanwhile, [THREE.hash]);
});

test("a restored draft's `after` ignores posts certified since typing began, whichever page is loaded", () => {
  const history = certified([HELLO, FIVE, THREE, ACCEPT]);
  const reachedUpTo = lastCertifiedBeforeGap(rowsOf([...history.slice(0, 2), ...announced([THREE])]));
  assert.deepEqual(reachedUpTo, { position: 1, hash: FIVE.hash });
  const rowsFrom = (start) => rowsOf([...history.slice(start), ...announced([ASIDE])], { start });
  const context = { after: FIVE.hash, announced: [], meanwhile: [ASIDE.hash] };
  for (const start of [0, 1, 2, 3]) assert.deepEqual(contextBelow(rowsFrom(start), { reachedUpTo }), context);
  // `lastRead` lies after the draft's `reachedUpTo` in the first assertion and before it in the second. The context
  // refers to whichever is earlier.
  assert.equal(contextBelow(rowsFrom(3), { reachedUpTo, lastRead: history[2] }).after, FIVE.hash);
  assert.equal(contextBelow(rowsFrom(3), { reachedUpTo, lastRead: history[0] }).after, HELLO.hash);
  for (const start of [0, 3]) assert.equal(contextBelow(rowsFrom(start), { reachedUpTo: START }).after, null);
});

test("a context lists the last certified post from others, then their uncertified posts in order", () => {
  const history = certified([HELLO, post(ANN, "Hi")]);
  assert.deepEqual(contextBelow([]), { after: null, announced: [], meanwhile: [] });
  const present = rowsOf([...history, ...announced([ASIDE, YES, FIVE, ACCEPT, THREE])]);
  assert.deepEqual(contextBelow(present.slice(0, 5), { present }), {
    after: HELLO.hash,
    announced: [ASIDE.hash, FIVE.hash],
    meanwhile: [ACCEPT.hash, THREE.hash],
  });
});

test("a reply is marked if a post was announced while it was typed, wherever that post ends up", () => {
  const yes = yesTo(rowsOf(announced([THREE])), { present: rowsOf(announced([THREE, FIVE])) });
  assert.deepEqual(marksOf(yes, [THREE, FIVE, yes]), ["crossed"]);
  assert.deepEqual(marksOf(yes, [THREE, yes, FIVE]), ["overtaking"]);
  assert.deepEqual(marksOf(yes, [THREE, yes]), ["missing"]);
});

test("a reply written below a failed post is marked `missing`", () => {
  const members = [{ agent: BEN, device: "retired" }];
  const rows = rowsOf([...certified([THREE]), ...announced([FIVE])], { members });
  assert.equal(rows[1].status, "failed");
  assert.deepEqual(marksOf(yesTo(rows), [THREE, yesTo(rows)]), ["missing"]);
});

test("a reply written below a gap is marked `crossed`, whatever caused the gap", () => {
  const history = [HELLO, ASIDE, ACCEPT];
  const held = rowsOf(certified(history), { members: [{ agent: CEM, device: "unaccepted" }] });
  const catchingUp = rowsOf([...certified([HELLO]), ...previewed([ACCEPT])]);
  for (const rows of [held, catchingUp])
    assert.deepEqual(
      rows.map(({ followsGap }) => followsGap),
      [false, true],
    );
  for (const rows of [held, catchingUp, rowsOf(certified(history)).toSpliced(1, 1)])
    assert.deepEqual(marksOf(yesTo(rows), [...history, yesTo(rows)]), ["crossed"]);
});

test("a reply's `crossed` mark starts at the first unread post, even if that post is not loaded", () => {
  const history = [HELLO, FIVE, THREE, ACCEPT];
  const [row] = rowsOf(certified(history).slice(3), { start: 3 });
  // The result must not depend on `followsGap`, which is not set on rows that were read while the store was still being
  // verified at startup.
  for (const followsGap of [true, false]) {
    const yes = yesTo([{ ...row, followsGap }], { lastRead: { position: 1, hash: FIVE.hash } });
    assert.deepEqual(rowsOf(certified([...history, yes])).at(-1).marks, [
      { kind: "crossed", isWarning: false, first: 3, last: 4 },
    ]);
  }
  const typedEarlier = rowsOf(certified([HELLO]));
  assert.equal(contextBelow(typedEarlier, { lastRead: { position: 1, hash: FIVE.hash } }).after, HELLO.hash);
});

test("a previewed reply is marked `unchecked` if posts in its context may be in the gap", () => {
  const preview = previewed([ACCEPT, YES]);
  assert.deepEqual(kindsOf(YES, rowsOf([...certified([HELLO]), ...preview])), ["unchecked"]);
});

test("a reply is marked `unchecked` if its context may list posts before the loaded page", () => {
  const yes = yesBelow([], [FIVE, ACCEPT]);
  const history = certified([FIVE, ACCEPT, yes]);
  assert.deepEqual(kindsOf(yes, rowsOf(history.slice(1), { start: 1 })), ["unchecked"]);
  assert.deepEqual(kindsOf(yes, rowsOf(history, { start: 1 })), []);
  const belowSlipped = certified([THREE, FIVE, ACCEPT, yes]).slice(1);
  assert.deepEqual(kindsOf(yes, rowsOf(belowSlipped, { start: 1 })), ["unchecked"]);
});

test("with partial history, a reply to a possibly missing post is marked `unchecked`, not `crossed`", () => {
  const yes = post(ANN, "yes", { after: FIVE.hash });
  const page = (...below) => rowsOf(certified([HELLO, THREE, yes, ...below]).slice(1), { start: 1 });
  assert.deepEqual([kindsOf(yes, page()), kindsOf(yes, page(FIVE))], [["unchecked"], ["missing"]]);
  assert.ok(needsEarlierPosts(page(), false));
});

test("a reply does not quote a hidden post from an unaccepted device", () => {
  const reply = post(BEN, "No", { after: ASIDE.hash, replyTo: ASIDE.hash });
  const [row] = rowsOf(certified([ASIDE, reply]), { members: [{ agent: CEM, device: "unaccepted" }] });
  assert.deepEqual([row.quotation, row.marks], ["not-shown", []]);
});

test("if only the user's own posts are loaded, a new post's context continues from the last one's", () => {
  const plain = certified([HELLO, yesBelow([HELLO], [])]);
  assert.equal(contextBelow(rowsOf(plain.slice(1))).after, HELLO.hash);
  const history = certified([HELLO, FIVE, ASIDE, ACCEPT, YES]);
  assert.ok(needsEarlierPosts(rowsOf(history.slice(4), { start: 4 }), false));
  assert.equal(contextBelow(rowsOf(history, { start: 4 }), { earlier: history.slice(0, 4) }).after, ACCEPT.hash);
});

test("a reply to more than 64 announced posts gets the `other-posts` warning", () => {
  for (const [length, kinds] of [
    [64, []],
    [65, ["other-posts"]],
  ]) {
    const flood = Array.from({ length }, (_, index) => post(BEN, `${index}`));
    const yes = yesBelow([], flood);
    assert.deepEqual(marksOf(yes, [...flood, yes]), kinds);
  }
});

const RUNS = { numRuns: scaled(1_000) };
const postsNamed = (name) =>
  fc
    .array(fc.constantFrom(ANN, BEN, BEN, CEM), { maxLength: 5 })
    .map((authors) => authors.map((author, index) => post(author, `${name} ${index}`)));
const othersIn = (posts) => posts.filter(({ author }) => author !== ANN);

/**
 * Generates up to three dishonest edits to a list of posts. Each edit removes a post, inserts a new or previously seen
 * post, or does both.
 */
const LIES = fc.array(fc.tuple(fc.nat(5), fc.nat(1), fc.array(fc.nat(11), { maxLength: 1 })), { maxLength: 3 });

test("under random tampering, a reply is unmarked exactly when earlier posts match those shown", () => {
  const property = (history, pending, lies, place, start) => {
    const yes = yesBelow(history, pending);
    const stock = [THREE, ASIDE, ...pending, ...history];
    const told = lies.reduce(
      (posts, [at, removed, added]) => posts.toSpliced(at, removed, ...added.map((one) => stock[one % stock.length])),
      pending,
    );
    const all = [...history, ...told.toSpliced(place, 0, yes)];
    const isAsShown = isDeepStrictEqual(othersIn(told.slice(0, place)), othersIn(pending));
    assert.equal(marksOf(yes, all).length === 0, isAsShown);

    // Only an export file can contain the same post twice. No engine would store it, so the checks on pages below do
    // not apply.
    if (new Set(all).size < all.length) return;

    // If the posts differ from those that Ann was shown, a page that has loaded only the end of the history must still
    // put a mark on her "yes", provided that it shows another member's post above it.
    const above = all.slice(start, all.indexOf(yes));
    if (!isAsShown && above.some(({ author }) => author !== ANN))
      assert.notDeepEqual(kindsOf(yes, rowsOf(certified(all).slice(start), { start })), []);

    // A page that watched the posts being certified one by one ends up with the same rows as a freshly loaded page.
    const cache = new RowCache();
    const entries = certified(all);
    for (const index of entries.keys()) rowsOf([...entries.slice(0, index), ...announced(pending)], {}, cache);
    assert.deepEqual(rowsOf(entries, {}, cache), rowsOf(entries));
  };
  return fc.assert(fc.property(postsNamed("old"), postsNamed("new"), LIES, fc.nat(12), fc.nat(8), property), RUNS);
});

test("honest posts get notes but no warnings, however they are interleaved", () => {
  const property = (history, pending, later, turns) => {
    const yes = yesBelow(history, pending);
    const queues = Object.groupBy([...pending, yes, ...later], ({ author }) => author);
    const order = [...turns.flatMap((author) => queues[author]?.shift() ?? []), ...Object.values(queues).flat()];
    const isAbove = (one) => order.indexOf(one) < order.indexOf(yes);
    assert.deepEqual(marksOf(yes, [...history, ...order]), [
      ...(later.some(isAbove) ? ["crossed"] : []),
      ...(pending.every(isAbove) ? [] : ["overtaking"]),
      ...(isDeepStrictEqual(othersIn(order.filter((one) => pending.includes(one))), othersIn(pending))
        ? []
        : ["reordered"]),
    ]);
  };
  const turns = fc.array(fc.constantFrom(ANN, BEN, CEM));
  return fc.assert(fc.property(postsNamed("old"), postsNamed("new"), postsNamed("later"), turns, property), RUNS);
});

/**
 * The posts from which the test histories are built. The second offer has the same id as the first, so no engine can
 * hold both.
 */
const STOCK = [FIVE, { ...THREE, postId: FIVE.postId }, ACCEPT, ASIDE];

/** Yields `start` and every list that extends it with posts from `STOCK`. */
function* listsFrom(start) {
  yield start;
  for (const next of STOCK) if (!start.some(({ postId }) => postId === next.postId)) yield* listsFrom([...start, next]);
}

/** Yields every state of the conversation that can follow `history`, split into certified and announced posts. */
function* screensAfter(history) {
  for (const posts of listsFrom(history))
    for (let total = history.length; total <= posts.length; total += 1)
      yield { posts, history: posts.slice(0, total), pending: posts.slice(total) };
}

/** Returns the `ShownPostLog` and the rows of Ann's view after it has shown one more screen. */
function showScreen({ shownLog }, { history, pending }) {
  const passed =
    shownLog.start < history.length ? shownLog.reconcileWithCertified(history.slice(shownLog.start)) : shownLog;
  return {
    shownLog: passed.recordShown({ total: history.length, pending, preview: [] }),
    rows: rowsOf([...certified(history), ...announced(pending)]),
  };
}

/** Yields the posts of every possible export file in which the post `yes` appears somewhere after `history`. */
function* filesAfter(history, yes) {
  for (const posts of listsFrom(history))
    for (let place = history.length; place <= posts.length; place += 1) yield posts.toSpliced(place, 0, yes);
}

/**
 * Yields every "yes" that Ann can send, together with her screens during an earlier visit, at her first keystroke and
 * when sending.
 */
function* answers() {
  for (const pending of listsFrom([])) {
    const earlier = { posts: pending, history: [], pending };
    const before = showScreen({ shownLog: new ShownPostLog() }, earlier);
    for (const typing of screensAfter([])) {
      const atFirstKey = showScreen(before, typing);
      for (const sending of screensAfter(typing.history)) {
        const { shownLog, rows } = showScreen(atFirstKey, sending);
        const yes = yesTo(atFirstKey.rows, { present: rows, ...shownLog.discrepanciesWith(rows) });
        yield { yes, earlier, typing, sending };
      }
    }
  }
}

test("in every small history, all tampering is marked and honest posts get no warning", () => {
  const byAuthor = (posts) => [BEN, CEM].map((author) => posts.filter((one) => one.author === author));
  /** Returns whether, for each author, the posts in `before` are a prefix of those in `after`. */
  const continues = (before, after) =>
    byAuthor(before).every((posts, author) => posts.every((one, at) => byAuthor(after)[author][at] === one));
  const counts = { unmarked: 0, noted: 0, warned: 0 };
  const transcript = new Transcript();
  for (const { yes, earlier, typing, sending } of answers()) {
    const screens = [earlier.posts, typing.posts, sending.posts];
    const { context } = readContent(yes.content);
    for (const file of filesAfter(sending.history, yes)) {
      const place = file.indexOf(yes);
      const kinds = postOrderMarks(transcript.update(file), place, context).map(({ kind }) => kind);
      const outcome = kinds.length === 0 ? "unmarked" : kinds.every(isNoteMarkKind) ? "noted" : "warned";
      counts[outcome] += 1;
      const check = (holds, rule) => holds || assert.fail(`${rule}: ${JSON.stringify({ screens, file, kinds })}`);

      const above = file.slice(0, place);
      const isAsShown = above.length === typing.posts.length && above.every((one, at) => one === typing.posts[at]);
      if (outcome === "unmarked")
        check(isAsShown && screens.every((posts) => continues(posts, above)), "a change is unmarked");
      if (screens.flat().some((one) => !file.includes(one)))
        check(outcome === "warned", "a replaced or withdrawn post gets no warning");
      if (screens.every((posts, at) => continues(posts, screens[at + 1] ?? file)))
        check(outcome !== "warned", "an honest history gets a warning");
    }
  }
  assert.ok(
    Object.values(counts).every((count) => count > 0),
    JSON.stringify(counts),
  );
});
