// Tests which rows the user has seen, which rows a new post lists as seen, and where the "New" divider is placed.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { buildPostContext } from "../../../views/rules/post_context.ts";
import { ReadProgress } from "./read_progress.ts";

const row = (key, fields) => ({ key, hash: key, mine: false, isUnread: true, ...fields });
const own = (key, status) => row(key, { mine: true, isUnread: false, status });
const ROWS = [row("a", { isUnread: false }), row("b"), row("c"), row("d")];
const keysOf = (rows) => rows.map(({ key }) => key).join("");

/** Simulates the browser's visibility report for each unseen row, with only the rows in `hashes` on screen. */
function look(progress, rows, hashes) {
  const sightings = progress.unseenRows(rows).map(({ hash }) => ({ hash, isOnScreen: hashes.includes(hash) }));
  return progress.recordVisibility(rows, sightings);
}
const OPENED = look(new ReadProgress(), ROWS, "b");
const JUMPED = look(OPENED, ROWS, "d");

test("rows below the viewport are not seen, and a seen row stays seen after scrolling away", () => {
  const progress = OPENED.recordVisibility(ROWS, [{ hash: "b", isOnScreen: false }]);
  assert.deepEqual(
    [keysOf(progress.rowsToReportSeen(ROWS)), progress.countUnseenBelow(ROWS), progress.skippedRows(ROWS)],
    ["ab", 2, []],
  );
});

test("a skipped row stays unseen even after the user posts, and the post's context ends before it", () => {
  for (const one of [JUMPED, JUMPED.recordPostSent()])
    assert.deepEqual([one.seenRows(ROWS), one.rowsToReportSeen(ROWS), one.skippedRows(ROWS)].map(keysOf), [
      "bd",
      "ab",
      "c",
    ]);
});

test("firstJustArrivedKey() finds the first appended row and ignores rows inserted above", () => {
  const rows = [row("filled"), ...ROWS, row("e"), row("f")];
  assert.equal(OPENED.firstJustArrivedKey(rows), "e");
  assert.equal(look(OPENED, rows, "").firstJustArrivedKey(rows), undefined);
});

test("skipped rows are dismissible only if they are above one of the user's certified posts", () => {
  const rowsWith = (status) => [...ROWS, own("e", status), row("f"), row("g")];
  const progress = look(JUMPED, rowsWith("sent"), "g");
  assert.equal(keysOf(progress.dismissibleRows(rowsWith("sent"))), "");
  assert.equal(keysOf(progress.dismissibleRows(rowsWith("certified"))), "c");
});

test("a row that has not been rendered yet counts as neither skipped nor seen", () => {
  const rows = [row("a"), own("b", "sent")];
  const progress = new ReadProgress().recordVisibility(rows, []);
  assert.deepEqual([progress.skippedRows(rows), progress.rowsToReportSeen(rows)], [[], []]);
});

test("a post started before the unread state has loaded does not report unseen rows as seen", () => {
  const early = new ReadProgress().rowsToReportSeen(ROWS.map((one) => ({ ...one, isUnread: false })));
  assert.equal(keysOf(JUMPED.rowsToReportSeen(ROWS, early)), "ab");
});

test("the New divider stays while reading, moves after the chat is hidden and clears on sending", () => {
  const lines = [new ReadProgress(), OPENED, OPENED.markHidden(), OPENED.recordPostSent()].map((one) =>
    one.firstNewRowKey(ROWS),
  );
  assert.deepEqual(lines, ["b", "b", "c", undefined]);
  assert.equal(OPENED.unpinNewDivider().firstNewRowKey([row("older"), ...ROWS]), "older");
});

test("returning to the chat scrolls to a new row, but not back to a skipped one", () => {
  assert.deepEqual(
    [JUMPED.markHidden().initialScrollKey(ROWS), JUMPED.markHidden().initialScrollKey([...ROWS, row("e")])],
    [undefined, "e"],
  );
});

test("a post's context never covers a row that was never on screen, after any sequence of events", () => {
  const kinds = fc.constantFrom("insert", "insert", "replace", "look", "markRead", "markHidden", "recordPostSent");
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
      const seen = progress.seenRows(rows);
      if (kind === "insert") rows = rows.toSpliced(at, 0, row(`post ${step}`));
      if (kind === "replace" && rows[at]) rows = rows.with(at, row(rows[at].key, { hash: `other ${step}` }));
      if (kind === "look") lookAt(at);
      if (kind === "markRead") rows = rows.map((one) => (seen.includes(one) ? { ...one, isUnread: false } : one));
      if (kind === "markHidden" || kind === "recordPostSent") progress = progress[kind]();

      const history = rows.map((one, position) => ({
        ...one,
        entry: { author: "agent:ben", hash: one.hash, position },
      }));
      const first = rows.findIndex(({ hash }) => !everOnScreen.has(hash));
      const after = rows[(first === -1 ? rows.length : first) - 1]?.hash ?? null;
      const facts = { own: "agent:ann", present: history, earlier: [], changed: [], absent: [], setAside: new Set() };
      assert.equal(buildPostContext({ ...facts, reached: progress.rowsToReportSeen(history) }).after, after);
      assert.ok(progress.seenRows(rows).every(({ hash }) => everOnScreen.has(hash)));
    }
    lookAt(0);
    assert.equal(progress.skippedRows(rows).length + progress.countUnseenBelow(rows), progress.unseenRows(rows).length);
    for (const index of rows.keys()) lookAt(index);
    assert.deepEqual(progress.rowsToReportSeen(rows), rows);
  });
  fc.assert(property);
});
