// A gRPC client that addresses protobuf fields by number. It shares no code or schemas with the bridge, so it catches
// wrong field numbers in the bridge's .proto files.

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";

/**
 * Encodes an object keyed by field number, such as `{ 1: value }`, as protobuf. Each value is a number, a string,
 * bytes, a nested object, or an array of these.
 */
export function pack(fields) {
  const writer = new BinaryWriter();
  for (const [number, values] of Object.entries(fields)) {
    for (const value of [values].flat()) {
      if (typeof value === "number" || typeof value === "bigint") writer.tag(+number, WireType.Varint).uint64(value);
      else {
        const isBytes = typeof value === "string" || value instanceof Uint8Array;
        writer.tag(+number, WireType.LengthDelimited).bytes(isBytes ? Buffer.from(value) : pack(value));
      }
    }
  }
  return Buffer.from(writer.finish());
}

/** Returns every value at a path of field numbers, as bigints or bytes. */
export function all(bytes, number, ...rest) {
  const values = [];
  for (const reader = new BinaryReader(bytes); reader.pos < reader.len; ) {
    const [found, type] = reader.tag();
    const value = type === WireType.Varint ? reader.uint64() : Buffer.from(reader.bytes());
    if (found === number) values.push(value);
  }
  return rest.length === 0 ? values : values.flatMap((value) => all(value, ...rest));
}

export const one = (bytes, ...path) => all(bytes, ...path)[0];

export function framed(message, length = message.length) {
  const header = Buffer.alloc(5);
  header.writeUInt32BE(length, 1);
  return Buffer.concat([header, message]);
}

/** Returns the bodies of the complete gRPC frames in `bytes`. */
export function unframed(bytes) {
  const bodies = [];
  while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt32BE(1)) {
    bodies.push(bytes.subarray(5, 5 + bytes.readUInt32BE(1)));
    bytes = bytes.subarray(5 + bodies.at(-1).length);
  }
  return bodies;
}

/** Returns the HTTP path of a method such as `MlsApi/FetchKeyPackages`. */
export const pathOf = (method) => `/xmtp.${method.startsWith("Mls") ? "mls" : "identity"}.api.v1.${method}`;

/** A gRPC client on a single HTTP/2 connection. */
export class Connection {
  #session;

  constructor(url) {
    this.#session = http2.connect(url, { maxSessionMemory: 256 }).on("error", () => {});
  }

  /** Starts a call. `request` is either an object to encode with `pack`, or the raw bytes of the whole request body. */
  open(method, request, extraHeaders = {}) {
    const head = { ":method": "POST", ":path": pathOf(method), "content-type": "application/grpc", ...extraHeaders };
    const stream = this.#session.request(head).on("error", () => {});
    const chunks = [];
    const metadata = {};
    stream.on("data", (chunk) => chunks.push(chunk));
    for (const event of ["response", "trailers"]) stream.on(event, (fields) => Object.assign(metadata, fields));
    stream.end(request instanceof Uint8Array ? request : framed(pack(request)));
    return {
      headers: once(stream, "response").then(([fields]) => fields),
      messages: () => unframed(Buffer.concat(chunks)),
      ended: new Promise((resolve) => stream.on("close", resolve)).then(() => ({
        code: Number(metadata["grpc-status"]),
        message: decodeURIComponent(metadata["grpc-message"]),
      })),
      isOpen: () => !stream.closed,
      cancel: () => stream.close(http2.constants.NGHTTP2_CANCEL),
    };
  }

  /** Makes a unary call that must succeed, and returns the response's bytes. */
  async call(...args) {
    const call = this.open(...args);
    const { code, message } = await call.ended;
    assert.equal(code, 0, message);
    assert.equal(call.messages().length, 1);
    return call.messages()[0];
  }

  close() {
    this.#session.destroy();
  }
}
