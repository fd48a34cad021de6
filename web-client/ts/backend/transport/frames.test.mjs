// Tests that the gRPC-Web frame reader gives the same result however a body is split, and never throws.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { chooseSeed, seededRandom } from "../../../../tests/support/random.mjs";
import { frame } from "../../../../tests/support/raw_http.mjs";
import { FrameReader, encodeFrame as framed, MESSAGE_BYTES_MAX } from "./frames.ts";
import { CODES, parseStatus, statusFromResponseHead } from "./status.ts";

const text = (value) => Buffer.from(value);

/** Feeds the chunks to a `FrameReader` and returns the messages and the final status. */
function read(pieces) {
  const reader = new FrameReader();
  const arrivals = pieces.flatMap((piece) => reader.push(new Uint8Array(piece)));
  const ends = arrivals.filter((arrival) => "end" in arrival);
  assert.ok(ends.length <= 1 && (ends.length === 0 || "end" in arrivals.at(-1)), "nothing comes after an end");
  const messages = arrivals.flatMap((arrival) =>
    "message" in arrival ? [Buffer.from(arrival.message).toString()] : [],
  );
  return { messages, end: reader.finish() };
}

describe("FrameReader", () => {
  const trailers = "grpc-status:3\r\ngrpc-message:a%20%C3%A9\r\ngrpc-status-details-bin:AQI\r\n";
  const body = Buffer.concat([frame(text("one")), frame(text("")), frame(text("three")), frame(text(trailers), 0x80)]);
  const whole = {
    messages: ["one", "", "three"],
    end: { code: "invalid-argument", message: "a é", details: new Uint8Array([1, 2]), isFromServer: true },
  };

  test("parsing gives the same result wherever a body is split into two or three chunks", () => {
    for (let first = 0; first <= body.length; first += 1) {
      for (let second = first; second <= body.length; second += 1) {
        const pieces = [body.subarray(0, first), body.subarray(first, second), body.subarray(second)];
        assert.deepEqual(read(pieces), whole, `${first} ${second}`);
      }
    }
  });

  test("parsing gives the same result when a body arrives one byte at a time", () => {
    assert.deepEqual(read([...body].map((byte) => [byte])), whole);
  });

  test("a body truncated before the end of its trailers gives a local `unavailable` status", () => {
    for (let length = 0; length < body.length; length += 1) {
      const { end } = read([body.subarray(0, length)]);
      assert.deepEqual([end.code, end.isFromServer], ["unavailable", false], `${length}`);
    }
  });

  test("frames after the trailers are ignored", () => {
    assert.deepEqual(read([body, frame(text("late"))]), whole);
  });

  test("random bytes give the same result whether or not they are split into chunks", () => {
    const draw = seededRandom(chooseSeed(7));
    for (let round = 0; round < 2_000; round += 1) {
      const garbage = Array.from({ length: draw(40) }, () => [0, 0, 0, 1, 0x80, draw(256)][draw(6)]);
      const cut = draw(garbage.length + 1);
      assert.deepEqual(read([garbage.slice(0, cut), garbage.slice(cut)]), read([garbage]), garbage.join());
    }
  });

  test("an oversized, compressed or unknown frame ends the call with a local `internal` status", () => {
    const tooLong = Buffer.alloc(5);
    tooLong.writeUInt32BE(MESSAGE_BYTES_MAX + 1, 1);
    for (const bytes of [
      tooLong,
      frame(text("x"), 1),
      frame(text("x"), 0x81),
      frame(text("x"), 2),
      frame(Buffer.alloc(70_000), 0x80),
    ]) {
      const { messages, end } = read([bytes]);
      assert.deepEqual([messages, end.code, end.isFromServer], [[], "internal", false]);
    }
  });

  test("framed() encodes a message as a gRPC-Web frame", () => {
    assert.deepEqual(Buffer.from(framed(text("hello"))), frame(text("hello")));
  });
});

describe("gRPC status parsing", () => {
  const status = (fields) => parseStatus((name) => fields[name]);

  test("parseStatus() reads `grpc-status` and maps an invalid code to `unknown`", () => {
    assert.equal(status({}), undefined);
    assert.equal(status({ "grpc-status": "0" }).code, "ok");
    assert.equal(status({ "grpc-status": " 14 " }).code, "unavailable");
    for (const none of ["", "x", "17", "-1", "+0", "0x0", "1e1"])
      assert.equal(status({ "grpc-status": none }).code, "unknown", none);
  });

  test("statusFromResponseHead() matches the table of cases shared with the gateway", () => {
    const table = readFileSync(new URL("../../../../tests/support/status_by_head.txt", import.meta.url), "utf8");
    for (const row of table.match(/^\d.*/gm)) {
      const [http, contentType, grpcStatus, code] = row.split(/ +/);
      const headers = new Headers(
        [
          ["content-type", contentType],
          ["grpc-status", grpcStatus],
        ].filter(([, value]) => value !== "-"),
      );
      assert.equal(statusFromResponseHead({ status: Number(http), headers })?.code, CODES[code], row);
    }
  });

  test("parseStatus() keeps invalid percent escapes and decodes padded or unpadded details", () => {
    assert.equal(status({ "grpc-status": "2", "grpc-message": "100% %zz %4" }).message, "100% %zz %4");
    for (const details of ["AQ==", "AQ"]) {
      assert.deepEqual(status({ "grpc-status": "2", "grpc-status-details-bin": details }).details, new Uint8Array([1]));
    }
    assert.equal(status({ "grpc-status": "2", "grpc-status-details-bin": "ä!" }).details.length, 0);
  });

  test("trailers with an invalid name are ignored", () => {
    const reader = new FrameReader();
    reader.push(new Uint8Array(frame(text("grpc- status:0\r\n:0\r\ngrpc-status:5\r\n"), 0x80)));
    assert.equal(reader.finish().code, "not-found");
  });
});
