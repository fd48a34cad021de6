// Tests how a streaming response ends when its WebAssembly instance traps. Uses a fake source of chunks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { streamResponse } from "../../edge/js/http.js";
import { guardExports } from "../../edge/js/wasm_instance.js";

const PIECE_BYTES = 64 << 10;

/**
 * Streams chunks of the given lengths, simulates a trap in the WebAssembly instance, and returns the result of the next
 * read.
 */
async function readAfterLoss(context, lengths) {
  context.mock.method(console, "error", () => {});
  const chunks = lengths.map((length) => new Uint8Array(length));
  const source = { next: async () => chunks.shift() ?? new Promise(() => {}) };
  const reader = streamResponse(new Headers(), source).body.getReader();
  for (const length of lengths) assert.equal((await reader.read()).value.length, length);
  assert.throws(guardExports({ trap: () => assert.fail("a trap") }).trap);
  return reader.read();
}

test("a response stream ends with UNAVAILABLE trailers if the wasm instance traps between frames", async (context) => {
  const { value } = await readAfterLoss(context, [PIECE_BYTES, 10]);
  assert.match(new TextDecoder().decode(value), /grpc-status:14\r\n/);
});

test("a response stream errors instead of sending trailers if the wasm instance traps mid-frame", async (context) => {
  await assert.rejects(readAfterLoss(context, [10, PIECE_BYTES]), /call was interrupted/);
});
