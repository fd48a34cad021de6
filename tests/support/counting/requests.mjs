// Prebuilt backend requests. `RequestTemplate` writes a counter into each payload, so that no envelope is a duplicate.

/** @import { Envelope, Fields } from "../messages.js" */
/** @import { ResponseParser } from "./http.mjs" */
import * as envelopes from "../envelopes.mjs";
import { frame } from "../raw_http.mjs";
import { encode } from "../wire.mjs";
import { Connection, encodePost } from "./http.mjs";
import { Listener } from "./listener.mjs";

const HEADERS = { "content-type": "application/grpc-web+proto" };

/** Marks the position of the counter in a payload. No envelope contains these bytes by chance. */
const MARK = Buffer.from("\u{1f511}number:");
const NUMBER_BYTES = 8;

/** The gRPC trailer that ends the response body of a successful call. */
const SUCCESS = "grpc-status:0\r\n";

/** Builds a payload of the given size, with room for the counter. */
export function payload(/** @type {number} */ bytes) {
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
  /** @type {number[]} */
  #places = [];

  /** @param {Buffer} bytes */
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

/** @param {string} path @param {string} type @param {Fields} fields */
function unary(path, type, fields) {
  return encodePost(path, HEADERS, frame(Buffer.from(encode(type, fields))));
}

/** Builds a Publish request. The envelopes' payloads must come from `payload`. */
export function publish(/** @type {Envelope[]} */ list) {
  const bytes = unary("/xmtp.backend.v1.PublishService/Publish", "xmtp.backend.v1.PublishRequest", { envelopes: list });
  return new RequestTemplate(bytes);
}

/**
 * Builds a Query request for the first `limit` envelopes of the groups.
 * @param {Uint8Array[]} groupIds @param {number} limit
 */
export function query(groupIds, limit) {
  const queries = groupIds.map((group) => ({ topic: envelopes.groupTopic(group), cursor: { sequenceId: 0n } }));
  return unary("/xmtp.backend.v1.QueryService/Query", "xmtp.backend.v1.QueryRequest", { queries, limit });
}

/** Builds a request for a checkpoint with the states of `agentIds`. */
export function checkpoint(/** @type {string[]} */ agentIds) {
  const fields = { sha256: new Uint8Array(32), agentIds };
  return unary("/conclave.registry.v1.RegistryService/Checkpoint", "conclave.registry.v1.TimestampRequest", fields);
}

const SUBSCRIBE = "/xmtp.backend.v1.SubscriptionService/Subscribe";
/** The number of frames that a subscription receives before its first envelope: Started and Applied. */
export const PREAMBLE = 2;

/** Builds a frame for a `SUBSCRIBE` stream. */
export function subscribeFrame(/** @type {Fields} */ request) {
  return frame(Buffer.from(encode("xmtp.backend.v1.SubscribeRequest", { request })));
}

/**
 * Opens a stream, and resolves when it has subscribed to the groups.
 * @param {number} port @param {Uint8Array[]} groupIds
 */
export async function subscribe(port, groupIds) {
  const listener = await Listener.open(port, SUBSCRIBE);
  const adds = groupIds.map((group) => ({ topic: envelopes.groupTopic(group) }));
  listener.send(subscribeFrame({ case: "update", value: { id: 1n, adds, removes: [] } }));
  await listener.reach(PREAMBLE);
  return listener;
}

/**
 * Sends a request on a new connection, and returns the size of the successful response's body in bytes.
 * @param {number} port @param {Buffer} request
 */
export async function responseBytes(port, request) {
  const connection = await Connection.open(port);
  const answer = await connection.send(request).finally(() => connection.close());
  expectSuccess(answer);
  return answer.body.reduce((sum, piece) => sum + piece.length, 0);
}

/**
 * Publishes `count` envelopes with the payload `text`, spread evenly over the groups.
 * @param {number} port @param {Uint8Array[]} groupIds @param {number} count @param {string} text
 */
export async function fill(port, groupIds, count, text) {
  for (const group of groupIds) {
    const list = Array.from({ length: count / groupIds.length }, () => envelopes.groupMessage(group, text));
    await responseBytes(port, publish(list).take());
  }
}

/** @param {number} count */
export function groups(count) {
  return Array.from({ length: count }, () => envelopes.groupId());
}

/** Throws unless the backend answered with success. */
export function expectSuccess(/** @type {ResponseParser} */ answer) {
  const last = answer.body.at(-1) ?? Buffer.alloc(0);
  const end = answer.body.length > 1 ? Buffer.concat(answer.body.slice(-2)) : last;
  if (answer.status === 200 && end.subarray(-256).includes(SUCCESS)) return;
  throw new Error(`the backend answered ${answer.head}\n${end.subarray(-256).toString("latin1")}`);
}

/** Throws unless the baseline answered with success. */
export function expectStatusOk(/** @type {ResponseParser} */ answer) {
  if (answer.status !== 200) throw new Error(`the baseline answered ${answer.status}`);
}
