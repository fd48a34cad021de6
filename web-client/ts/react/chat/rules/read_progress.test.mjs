// Tests which rows the user has seen, which rows a new post lists as seen, and where the "New" divider is placed.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { contextOf } from "../../../conversations/rules/shown.ts";
import { ReadProgress } from "./read_progress.ts";

const row = (key, fields) => ({ key, hash: key, mine: false, isUnread: true, ...fields });
const own = (key, status) => row(key, { mine: true, isUnread: false, status });
const ROWS = [row("a", { isUnread: false }), row("b"), row("c"), row("d")];
const keysOf = (rows) => rows.map(({ key }) => key).join("");

/** Simulates the browser's visibility report for each unseen row, with only the rows in `hashes` on screen. */
function look(progress, rows, hashes) {
  const sightings = progress.unseenOf(rows).map(({ hash }) => ({ hash, isOnScreen: hashes.includes(hash) }));
  return progress.see(rows, sightings);
}
const OPENED = look(new ReadProgress(), ROWS, "b");
const JUMPED = look(OPENED, ROWS, "d");

test("a row below the screen is not seen, and scrolling back forgets none", () => {
  const progress = OPENED.see(ROWS, [{ hash: "b", isOnScreen: false }]);
  assert.deepEqual([keysOf(progress.shownOf(ROWS)), progress.countBelow(ROWS), progress.missedOf(ROWS)], ["ab", 2, []]);
});

test("a row that she has jumped past stays unread, also after her answer, and her posts end before it", () => {
  for (const one of [JUMPED, JUMPED.answer()])
    assert.deepEqual([one.seenOf(ROWS), one.shownOf(ROWS), one.missedOf(ROWS)].map(keysOf), ["bd", "ab", "c"]);
});

test("the chat stops at the first row that arrives at its end, and not at one that is filled in above", () => {
  const rows = [row("filled"), ...ROWS, row("e"), row("f")];
  assert.equal(rows[OPENED.firstArrivalOf(rows)].key, "e");
  assert.equal(look(OPENED, rows, "").firstArrivalOf(rows), undefined);
});

test("she may dismiss only the missed rows above a certified post of hers", () => {
  const rowsWith = (status) => [...ROWS, own("e", status), row("f"), row("g")];
  const progress = look(JUMPED, rowsWith("sent"), "g");
  assert.equal(keysOf(progress.dismissibleOf(rowsWith("sent"))), "");
  assert.equal(keysOf(progress.dismissibleOf(rowsWith("certified"))), "c");
});

test("a row that is not drawn yet causes no warning, and is not named", () => {
  const rows = [row("a"), own("b", "sent")];
  const progress = new ReadProgress().see(rows, []);
  assert.deepEqual([progress.missedOf(rows), progress.shownOf(rows)], [[], []]);
});

test("a post that was begun before the store knew what is unread names no unseen row", () => {
  const early = new ReadProgress().shownOf(ROWS.map((one) => ({ ...one, isUnread: false })));
  assert.equal(keysOf(JUMPED.shownOf(ROWS, early)), "ab");
});

test("the line stays while the person reads, moves when she returns, and goes when she answers", () => {
  const lines = [new ReadProgress(), OPENED, OPENED.hide(), OPENED.answer()].map((one) => one.firstNewOf(ROWS));
  assert.deepEqual(lines, ["b", "b", "c", undefined]);
  assert.equal(OPENED.reopen().firstNewOf([row("older"), ...ROWS]), "older");
});

test("a row that she has jumped past does not pull her back when she returns", () => {
  assert.deepEqual([JUMPED.hide().opensAt(ROWS), JUMPED.hide().opensAt([...ROWS, row("e")])], [undefined, "e"]);
});

test("whatever happens, her post stands for no row that was never on the screen, and reading on clears all", () => {
  const kinds = fc.constantFrom("insert", "insert", "replace", "look", "markRead", "hide", "answer");
  const property = fc.property(fc.array(fc.tuple(kinds, fc.nat()), { maxLength: 60, size: "max" }), (steps) => {
    let rows = [];
    let progress = new ReadProgress();
    const everOnScreen = new Set();
    const lookAt = (index) => {
      const hashes = rows.slice(index, index + 2).map(({ hash }) => hash);
      for (const hash of hashes) everOnScreen.add(hash);
      progress = look(progress, rows, hashes);
    };
    for (const [step, [kind, number]] of steps.entries()) {
      const at = number % (rows.length + 1);
      const seen = progress.seenOf(rows);
      if (kind === "insert") rows = rows.toSpliced(at, 0, row(`post ${step}`));
      if (kind === "replace" && rows[at]) rows = rows.with(at, row(rows[at].key, { hash: `other ${step}` }));
      if (kind === "look") lookAt(at);
      if (kind === "markRead") rows = rows.map((one) => (seen.includes(one) ? { ...one, isUnread: false } : one));
      if (kind === "hide" || kind === "answer") progress = progress[kind]();

      const history = rows.map((one, position) => ({
        ...one,
        entry: { author: "agent:ben", hash: one.hash, position },
      }));
      const first = rows.findIndex(({ hash }) => !everOnScreen.has(hash));
      const after = rows[(first === -1 ? rows.length : first) - 1]?.hash ?? null;
      const facts = { own: "agent:ann", present: history, earlier: [], changed: [], absent: [] };
      assert.equal(contextOf({ ...facts, reached: progress.shownOf(history) }).after, after);
      assert.ok(progress.seenOf(rows).every(({ hash }) => everOnScreen.has(hash)));
    }
    lookAt(0);
    assert.equal(progress.missedOf(rows).length + progress.countBelow(rows), progress.unseenOf(rows).length);
    for (const index of rows.keys()) lookAt(index);
    assert.deepEqual(progress.shownOf(rows), rows);
  });
  fc.assert(property);
});
