// Tests how the cause of a gap in a view's rows is determined.

import assert from "node:assert/strict";
import { test } from "node:test";
import { findUnloadedUnread, gapReason } from "./post_row_gaps.ts";

function gapIn(page) {
  const unloaded = findUnloadedUnread(page) && { hasUnread: findUnloadedUnread(page, []) !== undefined };
  return gapReason({ unloaded, members: page.members, posts: [...page.entries, ...page.preview] }, page.rows);
}

const post = (hash, author = "agent:ben") => ({ hash, author });
const PAGE = {
  rows: [{ followsGap: false }],
  entries: [post("loaded")],
  preview: [],
  hasOlder: true,
  members: [],
  unread: new Set(["loaded"]),
  allDeliveries: [post("loaded")],
};
const UNREAD_ABOVE = { ...PAGE, unread: new Set(["older", "loaded"]), allDeliveries: [post("older"), post("loaded")] };

test("an unread post in an unloaded older page counts as a gap until it is marked as read", () => {
  assert.deepEqual([gapIn(UNREAD_ABOVE), gapIn(PAGE)], ["unread", undefined]);
});

test("the user's own post does not close a gap of unread posts above it", () => {
  assert.equal(gapIn({ ...UNREAD_ABOVE, rows: [{ mine: true, marks: [] }] }), "unread");
});

test("the gap above a preview is reported as `loading`", () => {
  const preview = [{ ...post("newest"), isPreview: true }];
  assert.equal(gapIn({ ...PAGE, rows: [{ followsGap: true }], preview }), "loading");
});

test("a gap from an unaccepted device is reported as `hidden`, unless there are also unread posts", () => {
  const members = [{ agent: "agent:phone", device: "unaccepted" }];
  const withHeld = (page) => ({
    ...page,
    members,
    allDeliveries: [post("held", "agent:phone"), ...page.allDeliveries],
  });
  assert.deepEqual([gapIn(withHeld(PAGE)), gapIn(withHeld(UNREAD_ABOVE))], ["hidden", "unread"]);
});
