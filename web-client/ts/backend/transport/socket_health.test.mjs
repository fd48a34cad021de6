// Tests when a connection suspects, tries and avoids WebSockets.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SocketHealth } from "./socket_health.ts";

function suspect() {
  const health = new SocketHealth();
  health.onSocketFailed("/path");
  return health;
}

test("a failed socket is suspect but not blocked, and gets one trial when a body works", () => {
  const health = suspect();
  assert.deepEqual([health.isSuspect, health.isBlocked(0)], [true, false]);
  assert.deepEqual(
    [health.onHttpStreamWorked(), health.onHttpStreamWorked(), health.isSuspect],
    ["/path", undefined, true],
  );
  health.onTrialSocketEnded();
  assert.deepEqual([health.isSuspect, health.onHttpStreamWorked()], [false, undefined]);
});

test("a dropped suspicion needs no trial", () => {
  const health = suspect();
  health.clearSuspicion();
  assert.deepEqual([health.isSuspect, health.onHttpStreamWorked()], [false, undefined]);
});

test("a network that comes and goes during a trial starts no second one", () => {
  const health = suspect();
  health.onHttpStreamWorked();
  health.clearSuspicion();
  assert.equal(health.isSuspect, false);
  health.onSocketFailed("/path");
  assert.deepEqual([health.isSuspect, health.onHttpStreamWorked()], [true, undefined]);
});

test("a block lasts ten minutes, even if a socket gets through meanwhile", () => {
  const health = suspect();
  health.onHttpStreamWorked();
  health.block(1_000);
  health.onTrialSocketEnded();
  health.clearSuspicion();
  assert.deepEqual([health.isBlocked(600_999), health.isBlocked(601_000)], [true, false]);
});
