// Tests that a view loads the earlier posts that its rows refer to, and that slow posts do not freeze the page.

import assert from "node:assert/strict";
import { test } from "node:test";
import { moveWindow } from "../conversations/rules/history_window.ts";
import { attachInternals } from "../endpoint/internals.ts";
import { createPatch } from "../rules/util/patch.ts";
import { RowLoader } from "./row_loader.ts";

const BEN = "agent:ben";
const PAGE = 5;
const hashOf = (number) => `pit_${String(number).padStart(43, "0")}`;
const text = () => [{ type: "text", text: "hi" }];
const replyTo = (position) => [
  { type: "data", value: { conclave: "context", at: 1, after: null, replyTo: hashOf(position) } },
];
const history = (length, contentAt = text) =>
  Array.from({ length }, (_, position) => ({
    ...{ key: `${position}`, author: BEN, hash: hashOf(position), postId: `${position}`, position, check: "ok" },
    content: contentAt(position),
  }));

/** Returns a loader whose store owner serves `stored`. Each reading of its clock advances by `stepMs`. */
function loaderOf(stored, stepMs = 0) {
  let send;
  let now = 0;
  const client = {
    watchView(_, onChange) {
      send = onChange;
      return () => undefined;
    },
    async call(_, [query]) {
      const window = moveWindow(query.window, query.move, stored.length, PAGE);
      const state = { window, total: stored.length, members: [], posts: stored.slice(window.from, window.end) };
      send({ serial: query.serial, patch: createPatch({}, state) });
    },
  };
  const endpoint = { address: "agent:ann" };
  attachInternals(endpoint, { client, clock: { monotonic: () => (now += stepMs) } });
  return new RowLoader(endpoint, BEN, PAGE);
}

function mockYield(t) {
  globalThis.scheduler = { yield: t.mock.fn(async () => undefined) };
  t.after(() => delete globalThis.scheduler);
  return scheduler.yield.mock;
}

test("no earlier posts are loaded unless a row refers to one", async () => {
  const { rows, earlier, hasOlder } = await loaderOf(history(100)).read("newest");
  assert.deepEqual([rows.length, earlier, hasOlder], [PAGE, [], true]);
});

test("earlier posts are loaded until a quoted post is found, and get no rows", async () => {
  const { rows, earlier } = await loaderOf(history(100, (at) => (at === 99 ? replyTo(80) : text()))).read("newest");
  assert.deepEqual([rows.length, rows.at(-1).quotation.text, earlier.length], [PAGE, "hi", 16]);
});

test("a caller that joins pages gets the earlier posts back to another author's", async () => {
  const stored = history(100);
  stored[85].author = "agent:ann";
  assert.equal((await loaderOf(stored).read("newest", true)).earlier.length, 16);
});

test("RowLoader yields to the event loop between slow posts", async (t) => {
  const yields = mockYield(t);
  const { rows } = await loaderOf(history(PAGE), 20).read("newest");
  assert.deepEqual([rows.length, yields.callCount()], [PAGE, PAGE]);
});

test("RowLoader yields to the event loop between quotations of posts outside the window", async (t) => {
  const yields = mockYield(t);
  const lastReadIn = [];
  const watched = (position) => ({
    type: "text",
    get text() {
      lastReadIn[position] = yields.callCount();
      return "slow";
    },
  });
  const stored = history(2 * PAGE, (at) => (at < PAGE ? [watched(at)] : replyTo(at - PAGE)));
  const { rows } = await loaderOf(stored, 20).read("newest");
  assert.deepEqual([rows[0].quotation.text, new Set(lastReadIn).size], ["slow", PAGE]);
});
