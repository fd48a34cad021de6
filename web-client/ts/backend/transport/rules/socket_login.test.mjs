// Tests when a WebSocket's login allows it to carry calls.

import assert from "node:assert/strict";
import { test } from "node:test";
import { afterHttpResponse, doubt, loginFromGreeting, mayCarryCalls } from "./socket_login.ts";

/** Returns the instant after `ms`, at which the wall clock is `skewMs` ahead of where it should be. */
const at = (/** @type {number} */ ms, skewMs = 0) => ({ wallMs: 1e12 + ms + skewMs, monotonicMs: ms });

const GREETED = loginFromGreeting("ann", at(0));
const CONFIRMED = afterHttpResponse(GREETED, "ann", at(1_000), at(3_000));

test("a socket without a login always carries calls", () => {
  const login = loginFromGreeting(null, at(0));
  for (const later of [login, doubt(login, at(1)), afterHttpResponse(login, "ann", at(1), at(2))])
    assert.equal(mayCarryCalls(later, at(1e9)), true);
});

test("a new socket with a login carries calls only after an HTTP response has named the same user", () => {
  assert.equal(mayCarryCalls(GREETED, at(3_000)), false);
  assert.equal(mayCarryCalls(CONFIRMED, at(3_000)), true);
});

test("a confirmation lasts for a minute from when its call was sent, and a later call extends it", () => {
  assert.equal(mayCarryCalls(CONFIRMED, at(60_999)), true);
  assert.equal(mayCarryCalls(CONFIRMED, at(61_000)), false);
  assert.equal(mayCarryCalls(afterHttpResponse(CONFIRMED, "ann", at(61_000), at(61_001)), at(120_999)), true);
});

for (const [name, id] of /** @type {const} */ ([
  ["another user", "ben"],
  ["nobody", null],
])) {
  test(`a response that names ${name} confirms nothing, and ends a confirmation however old its call is`, () => {
    assert.equal(mayCarryCalls(afterHttpResponse(GREETED, id, at(1), at(2)), at(3)), false);
    assert.equal(mayCarryCalls(afterHttpResponse(CONFIRMED, id, at(500), at(4_000)), at(4_000)), false);
  });
}

test("a doubt ends the confirmation, and only a call that is sent afterwards restores it", () => {
  const doubted = doubt(CONFIRMED, at(5_000));
  assert.equal(mayCarryCalls(doubted, at(5_000)), false);
  const afterCallAt = (/** @type {number} */ ms) =>
    mayCarryCalls(afterHttpResponse(doubted, "ann", at(ms), at(6_000)), at(6_000));
  assert.deepEqual([4_999, 5_000, 5_001].map(afterCallAt), [false, false, true]);
});

test("a late response does not undo a response that named another user", () => {
  const replaced = afterHttpResponse(CONFIRMED, "ben", at(5_000), at(5_100));
  assert.equal(mayCarryCalls(afterHttpResponse(replaced, "ann", at(4_000), at(5_200)), at(5_200)), false);
});

test("sleep counts towards the minute, although the monotonic clock stops", () => {
  assert.equal(mayCarryCalls(CONFIRMED, at(3_000, 58_000)), false);
});

test("setting the wall clock back does not extend a confirmation, and setting it to before the call ends it", () => {
  assert.equal(mayCarryCalls(CONFIRMED, at(61_000, -30_000)), false);
  assert.equal(mayCarryCalls(CONFIRMED, at(3_000, -2_001)), false);
});
