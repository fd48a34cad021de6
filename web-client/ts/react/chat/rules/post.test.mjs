// What a chat says about one post besides its text.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../../../rules/content/context.ts";
import { outcomeOf, shortened, timesOf, withRelations } from "./post.ts";

test("another member's date is never shown as the time of her post", () => {
  const HOUR = 3_600_000;
  assert.deepEqual(timesOf({ mine: false, receivedAt: HOUR, at: HOUR - 1 }), { time: HOUR, claimed: undefined });
  assert.deepEqual(timesOf({ mine: false, receivedAt: HOUR, at: 1 }), { time: HOUR, claimed: 1 });
  assert.deepEqual(timesOf({ mine: false, receivedAt: undefined, at: 1 }), { time: undefined, claimed: 1 });
  assert.deepEqual(timesOf({ mine: true, receivedAt: undefined, at: 1 }), { time: 1, claimed: undefined });
});

test("a post that is not certified needs at least one more member", () => {
  const needed = { signaturesNeeded: 3, votesNeeded: 3 };
  const countOf = (stage, signed, stored) =>
    outcomeOf({ status: "sent", progress: { stage, signedBy: Array(signed), storedBy: Array(stored), ...needed } })
      .count;
  assert.deepEqual([countOf("proposed", 1, 0), countOf("proposed", 3, 0), countOf("stored", 4, 1)], [2, 1, 2]);
});

test("a reply names its post, unless that stands right above", () => {
  const rows = [{ hash: "a" }, { hash: "b", replyTo: "a" }, { hash: "c", replyTo: "a" }, { hash: "d", replyTo: "z" }];
  for (const row of rows) row.content = [];
  assert.deepEqual(
    withRelations(rows).map(({ repliedTo }) => repliedTo),
    [undefined, undefined, rows[0], "not-shown"],
  );
});

test("a yes that names an older post than the one above it is marked", () => {
  const isCrossed = (rows, index) => withRelations(rows)[index].isCrossed;
  const [first, second] = ["A", "B"].map((letter) => `pit_${letter.repeat(42)}A`);
  const offers = [first, second].map((hash) => ({ author: "agent:ann", hash, content: [] }));
  const yes = (after) => ({ author: "agent:ben", content: withContext("Yes", { at: 1, after }) });
  assert.deepEqual(
    [second, first, null].map((after) => isCrossed([...offers, yes(after)], 2)),
    [false, true, true],
  );
  assert.equal(isCrossed([offers[0], yes(second), offers[1]], 1), false, "it has overtaken the post that it names");
  assert.equal(isCrossed([...offers, yes(second), yes(first)], 3), true, "an own post between them hides nothing");
  assert.equal(isCrossed([yes(first)], 0), false, "the post that it names may be on an older page");
});

test("relating 5,000 rows reads each a few times, and parses none again", () => {
  const length = 5_000;
  const reads = { author: 0, hash: 0, replyTo: 0, content: 0 };
  const counting = { get: (row, field) => (reads[field]++, row[field]) };
  // The worst case for a search: one author's long run, which names a post that is not loaded.
  const missing = `pit_${"A".repeat(43)}`;
  const content = withContext("Yes", { at: 1, after: missing });
  const rows = Array.from({ length }, (_, index) => {
    const author = index === 0 ? "agent:ann" : "agent:ben";
    return new Proxy({ author, hash: String(index), replyTo: missing, content }, counting);
  });
  assert.equal(withRelations(rows).filter(({ isCrossed }) => isCrossed).length, length - 1);
  assert.ok(Math.max(...Object.values(reads)) <= 2 * length, JSON.stringify(reads));
  withRelations([...rows]);
  assert.equal(reads.content, length);
});

test("a shortened text does not end in half a character", () => {
  assert.deepEqual([shortened("a😀b", 2), shortened("a😀b", 3), shortened("a😀b", 4)], ["a…", "a😀…", "a😀b"]);
});
