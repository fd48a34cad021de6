// Fuzzes the gRPC-Web response reader that runs in browsers. tests/clients/client_corpus.test.mjs replays the corpus.

import assert from "node:assert/strict";
import { encodeFrame, FrameReader, splitHeadFrame } from "../../../../web-client/ts/backend/transport/frames.ts";

function read(body, pieceBytes) {
  const reader = new FrameReader();
  const arrivals = [];
  for (let at = 0; at < body.length; at += pieceBytes)
    arrivals.push(...reader.push(body.subarray(at, at + pieceBytes)));
  return { arrivals, end: reader.finish() };
}

/**
 * Reads the input as a response body, both whole and in chunks, and throws if the reader violates an invariant. The
 * first byte is the chunk size.
 */
export function fuzz(data) {
  const body = new Uint8Array(data).subarray(1);
  const { arrivals, end } = read(body, body.length);
  assert.deepEqual(read(body, data[0] || 1), { arrivals, end }, "the size of the pieces does not matter");
  assert.ok(
    arrivals.slice(0, -1).every((arrival) => "message" in arrival),
    "nothing follows the end",
  );
  const messages = Buffer.concat(
    arrivals.flatMap((arrival) => ("message" in arrival ? [encodeFrame(arrival.message)] : [])),
  );
  assert.ok(messages.equals(body.subarray(0, messages.length)), "the messages are exactly those of the body");
  if (splitHeadFrame(body) !== undefined) assert.equal(body[0], 0x40, "only a head frame has headers");
  if (end.code === "ok") assert.equal(body[messages.length], 0x80, "only a trailer frame reports success");
}
