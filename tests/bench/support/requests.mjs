// Prebuilt backend requests. `RequestTemplate` writes a counter into each payload, so that no envelope is a duplicate.

import * as envelopes from "../../support/envelopes.mjs";
import { frame } from "../../support/raw_http.mjs";
import { encode } from "../../support/wire.mjs";
import { encodePost } from "./http.mjs";

const HEADERS = { "content-type": "application/grpc-web+proto" };

/** Marks the position of the counter in a payload. No envelope contains these bytes by chance. */
const MARK = Buffer.from("\u{1f511}number:");
const NUMBER_BYTES = 8;

/** The gRPC trailer that ends the response body of a successful call. */
const SUCCESS = "grpc-status:0\r\n";

/** Builds a payload of the given size, with room for the counter. */
export function payload(bytes) {
  return Buffer.concat([
    MARK,
    Buffer.alloc(NUMBER_BYTES),
    Buffer.alloc(bytes - MARK.length - NUMBER_BYTES, 0x61),
  ]).toString();
}

let number = 0n;

/** A request template whose marked payloads get new counter values on every `take`. */
export class RequestTemplate {
  #bytes;
  #places = [];

  constructor(bytes) {
    this.#bytes = bytes;
    for (let at = bytes.indexOf(MARK); at >= 0; at = bytes.indexOf(MARK, at + 1)) this.#places.push(at + MARK.length);
    if (this.#places.length === 0) throw new Error("the request has no number to change");
  }

  /** Returns a copy of the request with new counter values. */
  take() {
    const copy = Buffer.from(this.#bytes);
    for (const place of this.#places) copy.writeBigUInt64BE(0x2020_2020_0000_0000n + (number += 1n), place);
    return copy;
  }
}

function unary(path, type, fields) {
  return encodePost(path, HEADERS, frame(Buffer.from(encode(type, fields))));
}

/** Builds a Publish request. The envelopes' payloads must come from `payload`. */
export function publish(list) {
  const bytes = unary("/xmtp.backend.v1.PublishService/Publish", "xmtp.backend.v1.PublishRequest", { envelopes: list });
  return new RequestTemplate(bytes);
}

/** Builds a Query request from `[topic, cursor]` pairs. */
export function query(positions, limit) {
  const queries = positions.map(([topic, sequenceId]) => ({ topic, cursor: { sequenceId } }));
  return unary("/xmtp.backend.v1.QueryService/Query", "xmtp.backend.v1.QueryRequest", { queries, limit });
}

export function groups(count) {
  return Array.from({ length: count }, () => envelopes.groupId());
}

/** Throws unless the backend answered with success. */
export function expectSuccess(answer) {
  const last = answer.body.at(-1) ?? Buffer.alloc(0);
  const end = answer.body.length > 1 ? Buffer.concat(answer.body.slice(-2)) : last;
  if (answer.status === 200 && end.subarray(-256).includes(SUCCESS)) return;
  throw new Error(`the backend answered ${answer.head}\n${end.subarray(-256).toString("latin1")}`);
}

/** Throws unless the baseline answered with success. */
export function expectStatusOk(answer) {
  if (answer.status !== 200) throw new Error(`the baseline answered ${answer.status}`);
}
