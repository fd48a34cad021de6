// Why the rows of a view have a gap.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gapOf } from "./gap.ts";

const post = (hash, author = "agent:ben") => ({ hash, author });
const PAGE = {
  rows: [{ followsGap: false }],
  entries: [post("loaded")],
  preview: [],
  hasOlder: true,
  hasNewer: false,
  members: [],
  unread: new Set(["loaded"]),
  allDeliveries: [post("loaded")],
};
const UNREAD_ABOVE = { ...PAGE, unread: new Set(["older", "loaded"]), allDeliveries: [post("older"), post("loaded")] };

test("a post in an older page is a gap until it is marked as read", () => {
  assert.deepEqual([gapOf(UNREAD_ABOVE), gapOf(PAGE)], ["unread", undefined]);
});

test("in an app that marks nothing as read, an own post closes the gap unless it says that it missed older posts", () => {
  const gapBelow = (...marks) => gapOf({ ...UNREAD_ABOVE, rows: [{ entry: { position: 9 } }, { mine: true, marks }] });
  assert.deepEqual([gapBelow(), gapBelow({ kind: "crossed", first: 10 })], [undefined, undefined]);
  assert.deepEqual([gapBelow({ kind: "crossed", first: 9 }), gapBelow({ kind: "unchecked" })], ["unread", "unread"]);
});

test("no older page is offered for a preview, although its gap is above the first row", () => {
  assert.equal(gapOf({ ...PAGE, rows: [{ followsGap: true }], preview: [post("newest")] }), "loading");
});

test("no older page is offered for the posts of a new device, unless it also has unread ones", () => {
  const members = [{ agent: "agent:phone", device: "unaccepted" }];
  const withHeld = (page) => ({
    ...page,
    members,
    allDeliveries: [post("held", "agent:phone"), ...page.allDeliveries],
  });
  assert.deepEqual([gapOf(withHeld(PAGE)), gapOf(withHeld(UNREAD_ABOVE))], ["hidden", "unread"]);
});
