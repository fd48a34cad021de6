// Tests the validation that the client adds on top of the protobuf library.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { ClientEnvelopeSchema, PublishErrorSchema, QueryService } from "./protobuf.ts";
import { decode, encode, definedFields, toSafeInteger, toSizedMessage, WireError } from "./wire.ts";

const envelope = (kind, value) => encode(ClientEnvelopeSchema, { payload: { case: kind, value } });

test("encode() rejects a field value that would be coerced or truncated", () => {
  for (const [kind, field, right, ...wrong] of [
    ["groupMessage", "shouldPush", true, 1],
    ["groupMessage", "data", Uint8Array.of(1), [1], "a"],
    ["identityUpdate", "clientTimestampNs", 2n ** 64n - 1n, 2n ** 64n, -1n, [], "5"],
    ["identityUpdate", "inboxId", "😀", "\ud800", 5],
    ["commitLogEntry", "signature", {}, Promise.resolve({})],
  ]) {
    assert.ok(envelope(kind, { [field]: right }).length > 2);
    for (const value of wrong) assert.throws(() => envelope(kind, { [field]: value }), Error, field);
  }
});

test("toSizedMessage() returns the encoded length and copies the caller's bytes", () => {
  const data = Buffer.of(1, 2, 3);
  const bytes = envelope("groupMessage", { data });
  const { message, length } = toSizedMessage(ClientEnvelopeSchema, {
    payload: { case: "groupMessage", value: { data } },
  });
  data.fill(0);
  assert.deepEqual([encode(ClientEnvelopeSchema, message), length], [bytes, bytes.length]);
});

test("encode() omits an empty Uint8Array from another JavaScript realm", () => {
  assert.deepEqual(envelope("groupMessage", { data: runInNewContext("new Uint8Array()") }), Uint8Array.of(0x0a, 0));
});

test("decode() skips unknown fields and rejects malformed ones", () => {
  const unknown = [0x7d, 1, 2, 3, 4, 0x79, 1, 2, 3, 4, 5, 6, 7, 8, 0x7a, 1, 9, 0x78, 5];
  const read = decode(PublishErrorSchema, Uint8Array.of(...unknown, 0x08, 7, ...unknown));
  assert.deepEqual(definedFields(read), { index: 7, reason: 0, message: "" });
  for (const [what, bytes] of Object.entries({
    "a number with a length": [0x0a, 0],
    "a text without a length": [0x18, 0],
    "a text that is cut short": [0x1a, 5, 1],
    "a text that is not UTF-8": [0x1a, 1, 0xff],
    "a length of 2^32": [0x1a, 0x80, 0x80, 0x80, 0x80, 0x10],
    "a group": [0x7b, 0x7c],
    "field 0": [0x00, 1],
    "a number of eleven bytes": [0x78, ...Array(10).fill(0x80), 1],
  })) {
    assert.throws(() => decode(PublishErrorSchema, Uint8Array.from(bytes)), WireError, what);
  }
});

test("decode() rejects a field that extends past the end of its enclosing message", () => {
  const { output } = QueryService.method.query;
  assert.equal(decode(output, Uint8Array.of(0x12, 2, 0x08, 1)).continuation.hasMore, true);
  assert.throws(() => decode(output, Uint8Array.of(0x12, 1, 0x08, 1)), WireError);
});

test("toSafeInteger() rejects an unsafe integer instead of rounding it", () => {
  assert.equal(toSafeInteger(2n ** 53n - 1n), Number.MAX_SAFE_INTEGER);
  assert.throws(() => toSafeInteger(2n ** 53n), WireError);
});
