// Tests how a streaming response ends when its WebAssembly instance is lost, with a fake source.

import assert from "node:assert/strict";
import { test } from "node:test";
import { streamResponse } from "../../edge/js/http.js";
import { guardExports } from "../../edge/js/wasm_instance.js";

const PIECE_BYTES = 64 << 10;

/** Reads chunks of these lengths, and then loses the instance. Returns the next read. */
async function readAfterLoss(context, lengths) {
  context.mock.method(console, "error", () => {});
  const chunks = lengths.map((length) => new Uint8Array(length));
  const source = { next: async () => chunks.shift() ?? new Promise(() => {}) };
  const reader = streamResponse(new Headers(), source).body.getReader();
  for (const length of lengths) assert.equal((await reader.read()).value.length, length);
  assert.throws(guardExports({ trap: () => assert.fail("a trap") }).trap);
  return reader.read();
}

test("between two frames, a stream whose instance is lost ends with UNAVAILABLE", async (context) => {
  const { value } = await readAfterLoss(context, [PIECE_BYTES, 10]);
  assert.match(new TextDecoder().decode(value), /grpc-status:14\r\n/);
});

test("in the middle of a frame it breaks off, so that no client reads the trailers as a message", async (context) => {
  await assert.rejects(readAfterLoss(context, [10, PIECE_BYTES]), /call was interrupted/);
});
