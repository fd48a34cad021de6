// Which rows a post names as shown, if they have changed before its author began to write.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ShownRows } from "./shown_rows.ts";

/** In "b1 | c1 …b2", the letter is the author, the rows before the bar are certified, and "…" is a gap. The reader is "a". */
function rowsOf(text, start = 0) {
  const names = text.split(" ");
  return names.flatMap((name, index) => {
    const hash = name.replace("…", "");
    const entry = index < names.indexOf("|") ? { position: start + index } : undefined;
    return name === "|" ? [] : { hash, author: `agent:${hash[0]}`, entry, followsGap: hash !== name };
  });
}

/** She reaches the end of each screen in turn. Returns what her post then names. */
function shownAfter(screens, shown = new ShownRows("agent:a")) {
  const all = screens.map((screen) => (typeof screen === "string" ? rowsOf(screen) : screen));
  for (const rows of all) shown.see(rows, rows);
  return shown.forPost(all.at(-1), all.at(-1));
}

const READ = "b0 | b1 b2";

for (const [trick, screen] of Object.entries({
  "replaces a post": "b0 b9 b2 |",
  "reorders his posts": "b0 b2 | b1",
  "drops a post": "b0 b2 |",
  "drops his last post": "b0 b1 |",
  "puts a post above them": "b0 b9 | b1 b2",
  "puts a post between them": "b0 b1 b9 b2 |",
  "repeats an old post above them": "b0 b0 | b1 b2",
}))
  test(`her answer names what she had read, if the author ${trick}`, () => {
    assert.deepEqual(shownAfter([READ, screen]), rowsOf(READ));
  });

for (const [change, screens] of Object.entries({
  "certification, and further posts": [READ, "b0 b1 | b2 b3", "b0 b1 b2 b3 |"],
  "another order among authors": ["| b1 a1 b2 c1", "c1 d1 b1 | b2 a1"],
  "the filling of a gap": ["b0 | …b8 c8 b9", "b0 b1 | c1 …b8 c8 b9", "b0 b1 c1 b2 c2 b8 | c8 b9"],
  "a preview that goes before its posts are read": ["b0 | …b8", "b0 | b1", "b0 b1 b8 |"],
  "an older page": [rowsOf("c0 | b1", 1), "b0 c0 | b1"],
  "a page that begins below what she has read": [READ, rowsOf("b7 b8 |", 7)],
}))
  test(`an honest change costs nothing: ${change}`, () => {
    assert.deepEqual(shownAfter(screens), shownAfter(screens.slice(-1)));
  });

test("a gap excuses no change below it", () => {
  for (const screen of ["b1 b7 b9 |", "b1 b8 b7 b9 |"])
    assert.deepEqual(shownAfter(["| …b8 b9", screen]), rowsOf("| …b8 b9"));
});

test("an author cannot show a second offer, and return to his first", () => {
  assert.deepEqual(shownAfter(["| b1", "| b9"]), rowsOf("| b1 b9"));
  assert.deepEqual(shownAfter(["| b1", "| b9", "b1 |"]), rowsOf("| b1 b9"));
});

test("a return to the conversation forgets nothing, and an answer does", () => {
  const shown = new ShownRows("agent:a");
  shownAfter([READ], shown);
  shown.see(rowsOf(READ), rowsOf("b0 |"));
  assert.deepEqual(shownAfter(["b0 b9 b2 |"], shown), rowsOf(READ));
  shown.answer(rowsOf("b0 b9 b2 | b3"));
  assert.equal(shown.isContradictedBy(rowsOf("b0 b9 b2 b3 |")), false);
  assert.equal(shown.isContradictedBy(rowsOf("b0 b9 b2 b4 |")), true, "what she saw as she answered counts as read");
});
