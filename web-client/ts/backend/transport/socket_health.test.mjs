// Tests when a connection suspects, tries and avoids WebSockets.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SocketHealth } from "./socket_health.ts";

function suspect() {
  const health = new SocketHealth();
  health.socketFailed("/path");
  return health;
}

test("a failed socket is suspect but not blocked, and gets one trial when a body works", () => {
  const health = suspect();
  assert.deepEqual([health.isSuspect, health.isBlocked(0)], [true, false]);
  assert.deepEqual([health.bodyWorked(), health.bodyWorked(), health.isSuspect], ["/path", undefined, true]);
  health.trialEnded();
  assert.deepEqual([health.isSuspect, health.bodyWorked()], [false, undefined]);
});

test("a dropped suspicion needs no trial", () => {
  const health = suspect();
  health.dropSuspicion();
  assert.deepEqual([health.isSuspect, health.bodyWorked()], [false, undefined]);
});

test("a network that comes and goes during a trial starts no second one", () => {
  const health = suspect();
  health.bodyWorked();
  health.dropSuspicion();
  assert.equal(health.isSuspect, false);
  health.socketFailed("/path");
  assert.deepEqual([health.isSuspect, health.bodyWorked()], [true, undefined]);
});

test("a block lasts ten minutes, even if a socket gets through meanwhile", () => {
  const health = suspect();
  health.bodyWorked();
  health.block(1_000);
  health.trialEnded();
  health.dropSuspicion();
  assert.deepEqual([health.isBlocked(600_999), health.isBlocked(601_000)], [true, false]);
});
