// A post's context stands for all that its author was shown, and a liar finds no way around it.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { Recollection } from "./recollection.ts";
import { RowCache } from "./row_cache.ts";
import { needsEarlierPosts } from "./rows.ts";
import { contextOfLater, contextOfShown, lacksAnchor } from "./shown.ts";
import { reportMessages } from "../../evidence/messages.ts";
import { withContext } from "../../rules/content/context.ts";
import { scaled } from "../../../../tests/support/scale.mjs";

const ANN = "agent:ann";
const BEN = "agent:ben";
const CEM = "agent:cem";
const FACTS = {
  viewer: { address: ANN },
  members: [],
  start: 0,
  checks: new Map(),
  unread: new Set(),
  arrivals: new Map(),
};

const post = (author, text, context) => ({
  author,
  postId: text,
  hash: `pit_${createHash("sha256").update(`${author} ${text}`).digest("base64url")}`,
  content: context ? withContext(text, { at: 1, ...context }) : [{ type: "text", text }],
});
const announced = (posts) => posts.map((one) => ({ ...one, stage: "sent" }));
const certified = (posts) =>
  posts.map((one, position) => ({
    ...one,
    position,
    actionSigners: [],
    durabilitySigners: [],
  }));
const rowsOf = (posts, facts, cache = new RowCache()) => [...cache.rowsOf(posts, { ...FACTS, ...facts })];
const yesTo = (rows) => post(ANN, "yes", contextOfShown(rows, ANN));
const yesBelow = (history, pending) => yesTo(rowsOf([...certified(history), ...announced(pending)]));
const kindsOf = (yes, shown) => shown.find(({ hash }) => hash === yes.hash).marks.map(({ kind }) => kind);

/** The kinds of a post's marks in a history, on which the page and the report must agree. */
function marksOf(yes, history) {
  const posts = certified(history);
  const messages = reportMessages({ verified: true, complete: [], states: [], members: [], posts });
  const kinds = messages[history.findIndex(({ hash }) => hash === yes.hash)].marks.map(({ kind }) => kind);
  assert.deepEqual(kindsOf(yes, rowsOf(posts)), kinds);
  return kinds;
}

const [HELLO, FIVE, THREE, ACCEPT] = ["Hello", "5 million", "3 million", "Accept?"].map((text) => post(BEN, text));
const ASIDE = post(CEM, "Lunch?");
const YES = yesBelow([HELLO], [FIVE, ASIDE, ACCEPT]);

for (const [name, posts, kinds] of [
  ["are certified as they were shown", [FIVE, ASIDE, ACCEPT, YES], []],
  ["interleave in another way", [ASIDE, FIVE, ACCEPT, YES], []],
  ["have one replaced", [THREE, ASIDE, ACCEPT, YES], ["other-posts"]],
  ["are reordered", [ACCEPT, ASIDE, FIVE, YES], ["other-posts"]],
  ["have one slipped in", [FIVE, THREE, ASIDE, ACCEPT, YES], ["other-posts"]],
  ["have one withheld", [ASIDE, ACCEPT, YES], ["missing"]],
  ["are followed by one that she has not seen", [FIVE, ACCEPT, THREE, ASIDE, YES], ["crossed"]],
  ["are certified after it", [FIVE, ASIDE, YES, ACCEPT], ["overtaking"]],
]) {
  test(`the marks of a yes to announced posts that ${name}`, () => {
    assert.deepEqual(marksOf(YES, [HELLO, ...posts]), kinds);
  });
}

test("a context names the last certified post of another member, and has a digest only if she was shown more", () => {
  const history = certified([HELLO, post(ANN, "Hi")]);
  assert.deepEqual(contextOfShown([], ANN), { after: null });
  assert.deepEqual(contextOfShown(rowsOf([...history, ...announced([YES])]), ANN), { after: HELLO.hash });
  const digest = createHash("sha256")
    .update(FIVE.hash + ACCEPT.hash + ASIDE.hash)
    .digest("hex");
  assert.deepEqual(contextOfShown(rowsOf([...history, ...announced([ASIDE, FIVE, ACCEPT])]), ANN), {
    after: HELLO.hash,
    announced: { posts: { [BEN]: 2, [CEM]: 1 }, digest },
  });
});

test("a yes is marked, whatever becomes of a post that was announced while she wrote", () => {
  const shown = rowsOf(announced([THREE]));
  const laterOf = (...posts) => contextOfLater(shown, rowsOf(announced([THREE, ...posts])), ANN);
  const yes = post(ANN, "yes", { ...contextOfShown(shown, ANN), ...laterOf(FIVE) });
  assert.deepEqual(marksOf(yes, [THREE, FIVE, yes]), ["crossed"]);
  assert.deepEqual(marksOf(yes, [THREE, yes, FIVE]), ["overtaking"]);
  assert.deepEqual(marksOf(yes, [THREE, yes]), ["missing"]);
  assert.deepEqual(laterOf(post(ANN, "Wait")), {});
});

test("a yes below a failed post does not seem to answer the one before", () => {
  const members = [{ agent: BEN, device: "retired" }];
  const rows = rowsOf([...certified([THREE]), ...announced([FIVE])], { members });
  assert.equal(rows[1].status, "failed");
  assert.deepEqual(marksOf(yesTo(rows), [THREE, yesTo(rows)]), ["missing"]);
});

test("a yes below a gap is marked, whether the app, a held device or a preview made it", () => {
  const history = [HELLO, ASIDE, ACCEPT];
  const [preview] = announced([ACCEPT]);
  const held = rowsOf(certified(history), { members: [{ agent: CEM, device: "unaccepted" }] });
  const previewed = rowsOf([...certified([HELLO]), preview], { belowGap: preview });
  for (const rows of [held, previewed])
    assert.deepEqual(
      rows.map(({ followsGap }) => followsGap),
      [false, true],
    );
  for (const rows of [held, previewed, rowsOf(certified(history)).toSpliced(1, 1)])
    assert.deepEqual(marksOf(yesTo(rows), [...history, yesTo(rows)]), ["crossed"]);
});

test("a post in a preview is not called a replacement for what the gap lacks", () => {
  const preview = announced([ACCEPT, YES]);
  assert.deepEqual(kindsOf(YES, rowsOf([...certified([HELLO]), ...preview], { belowGap: preview[0] })), ["unchecked"]);
});

test("a reader who has dropped a notice does not call an honest post a replacement", () => {
  const yes = yesBelow([HELLO], [FIVE]);
  assert.deepEqual(kindsOf(yes, rowsOf([...certified([HELLO]), ...announced([yes, ACCEPT])])), ["missing"]);
});

test("a page without the start does not pass off a missing post as a crossing", () => {
  const yes = post(ANN, "yes", { after: FIVE.hash });
  const page = (...below) => rowsOf(certified([HELLO, THREE, yes, ...below]).slice(1), { start: 1 });
  assert.deepEqual([kindsOf(yes, page()), kindsOf(yes, page(FIVE))], [["unchecked"], ["missing"]]);
  assert.ok(needsEarlierPosts(page(), false));
});

test("a reply does not quote a hidden post", () => {
  const reply = post(BEN, "No", { after: ASIDE.hash, replyTo: ASIDE.hash });
  const [row] = rowsOf(certified([ASIDE, reply]), { members: [{ agent: CEM, device: "unaccepted" }] });
  assert.deepEqual([row.quotation, row.marks], ["not-shown", []]);
});

test("on a page of her own posts, the next one follows what the last did", () => {
  const plain = certified([HELLO, yesBelow([HELLO], [])]);
  assert.deepEqual(contextOfShown(rowsOf(plain.slice(1)), ANN), { after: HELLO.hash });
  const history = certified([HELLO, FIVE, ASIDE, ACCEPT, YES]);
  assert.ok(needsEarlierPosts(rowsOf(history.slice(4), { start: 4 }), false));
  assert.deepEqual(contextOfShown(rowsOf(history, { start: 4 }), ANN, history.slice(0, 4)), { after: ACCEPT.hash });
});

test("a page of her own posts needs the one above it before she answers an announced post", () => {
  const history = certified([HELLO, post(ANN, "Hi", { after: null })]);
  const page = [history[1], ...announced([FIVE])];
  const lacks = [page, [history[0], ...page], [history[1]]].map((posts) => lacksAnchor(posts, ANN));
  assert.deepEqual(lacks, [true, false, false]);
  const yes = post(ANN, "yes", contextOfShown(rowsOf(page, { start: 1 }), ANN, [history[0]]));
  assert.deepEqual(marksOf(yes, [...history, FIVE, yes]), []);
});

test("a yes to more announced posts than a reader hashes is never green", () => {
  for (const [length, kinds] of [
    [1_024, []],
    [1_025, ["unchecked"]],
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
const othersIn = (posts) => [BEN, CEM].map((author) => posts.filter((one) => one.author === author));

/** Each lie removes a post, puts in a new one or any that was there before, or does both. */
const LIES = fc.array(fc.tuple(fc.nat(5), fc.nat(1), fc.array(fc.nat(11), { maxLength: 1 })), { maxLength: 3 });

test("whatever liars have certified, a yes is unmarked only below what its author was shown", () => {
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

    // Only a file can have a post twice: no engine stores that.
    if (new Set(all).size < all.length) return;

    // A page that has loaded only the end may lack the mark only if it shows nobody's post above the yes.
    const above = all.slice(start, all.indexOf(yes));
    if (!isAsShown && above.some(({ author }) => author !== ANN))
      assert.notDeepEqual(kindsOf(yes, rowsOf(certified(all).slice(start), { start })), []);

    // A page that has watched it happen ends with the rows of one that is reloaded.
    const cache = new RowCache();
    const entries = certified(all);
    for (const index of entries.keys()) rowsOf([...entries.slice(0, index), ...announced(pending)], {}, cache);
    assert.deepEqual(rowsOf(entries, {}, cache), rowsOf(entries));
  };
  return fc.assert(fc.property(postsNamed("old"), postsNamed("new"), LIES, fc.nat(12), fc.nat(8), property), RUNS);
});

test("honest posts are never called a replacement, however they interleave and cross", () => {
  const property = (history, pending, later, turns) => {
    const yes = yesBelow(history, pending);
    const queues = Object.groupBy([...pending, yes, ...later], ({ author }) => author);
    const order = [...turns.flatMap((author) => queues[author]?.shift() ?? []), ...Object.values(queues).flat()];
    const isAbove = (one) => order.indexOf(one) < order.indexOf(yes);
    assert.deepEqual(marksOf(yes, [...history, ...order]), [
      ...(later.some(isAbove) ? ["crossed"] : []),
      ...(pending.every(isAbove) ? [] : ["overtaking"]),
    ]);
  };
  const turns = fc.array(fc.constantFrom(ANN, BEN, CEM));
  return fc.assert(fc.property(postsNamed("old"), postsNamed("new"), postsNamed("later"), turns, property), RUNS);
});

/** The rows that her view calls changed, after it has shown these pages in turn. It cannot read the posts before `start`. */
function changedAfter(start, ...pages) {
  const show = (before, [history, pending]) => {
    const rows = rowsOf([...certified(history).slice(start), ...announced(pending)], { start });
    return before.compareInterleaving(rows, { pending: rows.slice(history.length - start), total: history.length });
  };
  return pages.reduce(show, new Recollection()).changed;
}

/** A post whose context fits below these posts, and counts the last `depth` as announced. */
function postBelow(above, author, depth) {
  const settled = Math.max(above.length - depth, 0);
  const rows = rowsOf([...certified(above.slice(0, settled)), ...announced(above.slice(settled))]);
  return post(author, `post ${above.length}`, contextOfShown(rows, author));
}

test("if two liars show their posts in another order than their green file has, her view notices", () => {
  const liar = fc.constantFrom(BEN, CEM);
  const property = (old, plans, turns, start) => {
    const history = [HELLO, ...old, ASIDE];
    const all = plans.reduce((above, [author, depth]) => [...above, postBelow(above, author, depth)], history);
    const planned = all.slice(history.length);
    const queues = Object.groupBy(planned, ({ author }) => author);
    const shown = turns.flatMap((author) => queues[author]?.shift() ?? []);
    const changed = changedAfter(start % history.length, [history, shown], [all, []]);
    if (shown.some((one, index) => one !== planned[index])) assert.notDeepEqual(changed, []);
    else if (start === 0) assert.deepEqual(changed, []);
  };
  const plans = fc.array(fc.tuple(liar, fc.nat(9)), { minLength: 2, maxLength: 4 });
  return fc.assert(fc.property(postsNamed("old"), plans, fc.array(liar), fc.nat(6), property), RUNS);
});

test("an absent author's post is not called changed when more posts overtake it than a view reads", () => {
  const left = postBelow([HELLO, FIVE], CEM, 1);
  const page = [[HELLO, FIVE, THREE, ACCEPT], [left]];
  assert.deepEqual(changedAfter(2, page, page), []);
});
