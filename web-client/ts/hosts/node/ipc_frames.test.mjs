// Tests the wire format between processes that share a store.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PassThrough } from "node:stream";
import { readFrames, writeFrame } from "./ipc_frames.ts";

function roundTrip(value) {
  const socket = new PassThrough();
  writeFrame(socket, value);
  return new Promise((resolve) => readFrames(socket, resolve));
}

test("a frame preserves `Infinity`, `undefined` and bytes, which JSON cannot represent", async () => {
  const value = { window: { end: Infinity }, args: [Infinity, undefined, null, Uint8Array.of(1, 2)] };
  assert.deepEqual(await roundTrip(value), value);
});

test("an array that looks like a type tag stays an array", async () => {
  assert.deepEqual(await roundTrip([["infinity"], ["undefined"]]), [["infinity"], ["undefined"]]);
});
