// Tests how `SocketHealth` decides when to test whether WebSockets are blocked, and when to avoid them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SocketHealth } from "./socket_health.ts";

function suspect() {
  const health = new SocketHealth();
  health.onSocketFailed("/path");
  return health;
}

test("after a WebSocket fails, a working HTTP stream triggers exactly one trial socket", () => {
  const health = suspect();
  assert.deepEqual([health.isSuspect, health.isBlocked(0)], [true, false]);
  assert.deepEqual(
    [health.onHttpStreamWorked(), health.onHttpStreamWorked(), health.isSuspect],
    ["/path", undefined, true],
  );
  health.onTrialSocketEnded();
  assert.deepEqual([health.isSuspect, health.onHttpStreamWorked()], [false, undefined]);
});

test("no trial socket is requested after clearSuspicion()", () => {
  const health = suspect();
  health.clearSuspicion();
  assert.deepEqual([health.isSuspect, health.onHttpStreamWorked()], [false, undefined]);
});

test("another WebSocket failure does not start a second trial socket while one is pending", () => {
  const health = suspect();
  health.onHttpStreamWorked();
  health.clearSuspicion();
  assert.equal(health.isSuspect, false);
  health.onSocketFailed("/path");
  assert.deepEqual([health.isSuspect, health.onHttpStreamWorked()], [true, undefined]);
});

test("WebSockets stay blocked for ten minutes, even if one connects in the meantime", () => {
  const health = suspect();
  health.onHttpStreamWorked();
  health.block(1_000);
  health.onTrialSocketEnded();
  health.clearSuspicion();
  assert.deepEqual([health.isBlocked(600_999), health.isBlocked(601_000)], [true, false]);
});
