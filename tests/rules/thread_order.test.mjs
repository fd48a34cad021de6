// Tests the order of the list of threads.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lastOfEach, newestFirst, timeOf, withArrival } from "../../target/client-package/dist/rules/threads/order.js";

test("a post needs an arrival only without a time or with a future one, and then keeps it", () => {
  assert.deepEqual(
    [90, 110, undefined].map((at) => timeOf({ hash: "a", at }, [], 100)),
    [90, undefined, undefined],
  );
  const arrivals = withArrival(withArrival([], "a", 100), "a", 105);
  assert.equal(timeOf({ hash: "a", at: 110 }, arrivals, 200), 100);
});

test("a conversation keeps its last eight arrivals", () => {
  const arrivals = [..."abcdefghi"].reduce(withArrival, []);
  assert.equal(arrivals.map(([hash]) => hash).join(""), "bcdefghi");
});

test("the last items of the conversations keep their order", () => {
  assert.deepEqual(
    lastOfEach(["a1", "b1", "a2"], ([conversation]) => conversation),
    ["b1", "a2"],
  );
});

test("only a thread without a message is placed by anything but its time", () => {
  const listed = (address, time, fields) => ({ summary: { address, ...fields }, time });
  const threads = [
    listed("empty", undefined),
    listed("old", 1, { unread: 5, isInvitation: true }),
    listed("new", 2),
    listed("waiting", undefined, { isInvitation: true }),
  ];
  assert.deepEqual(
    newestFirst(threads).map(({ address }) => address),
    ["waiting", "new", "old", "empty"],
  );
});
