import assert from "node:assert/strict";
import { test } from "node:test";
import vm from "node:vm";
import { fromHex, toHex } from "./hex.ts";

test("toHex encodes a view of a Buffer from another realm", () => {
  const foreign = vm.runInNewContext("new (class Buffer extends Uint8Array {})([1, 0, 171, 2]).subarray(1, 3)");
  assert.equal(toHex(foreign), "00ab");
});

test("fromHex accepts either case, and rejects an odd length or another character", () => {
  assert.deepEqual(fromHex("00aB"), Uint8Array.of(0, 171));
  for (const text of ["abc", "0g"]) assert.throws(() => fromHex(text), RangeError);
});
