// Sends raw HTTP requests that a well-behaved client would not send.

import http from "node:http";
import { decode } from "./wire.mjs";

/** @typedef {{ status?: number, headers: http.IncomingHttpHeaders, body: Buffer }} Answer */

const TRAILER = 0x80;

/**
 * Encodes a gRPC-Web frame: flags, length and payload.
 * @param {Uint8Array} payload
 */
export function frame(payload, flags = 0) {
  const head = Buffer.alloc(5);
  head.writeUInt8(flags, 0);
  head.writeUInt32BE(payload.length, 1);
  return Buffer.concat([head, payload]);
}

/**
 * Sends one request and returns the status, headers and whole body. Uses a new connection, because the runtime may
 * close an idle one while a test is busy.
 * @param {string} url @param {string} path
 * @param {{ method?: string, headers?: http.OutgoingHttpHeaders, body?: string | Uint8Array }} [options]
 * @returns {Promise<Answer>}
 */
export function request(url, path, { method = "POST", headers = {}, body } = {}) {
  return new Promise((resolve, reject) => {
    const outgoing = http.request(new URL(path, url), { method, headers, agent: false }, (response) => {
      /** @type {Buffer[]} */
      const chunks = [];
      response.on("data", (chunk) => chunks.push(chunk));
      response.on("error", reject);
      response.on("end", () =>
        resolve({ status: response.statusCode, headers: response.headers, body: Buffer.concat(chunks) }),
      );
    });
    outgoing.on("error", reject);
    outgoing.end(body);
  });
}

/**
 * Splits a gRPC-Web response body into its messages and trailers.
 * @param {Buffer} body
 */
export function parse(body) {
  const messages = [];
  let trailers;
  for (let at = 0; at < body.length; ) {
    const flags = body.readUInt8(at);
    const length = body.readUInt32BE(at + 1);
    const payload = body.subarray(at + 5, at + 5 + length);
    if (payload.length !== length) throw new Error("a frame is cut short");
    if (flags & TRAILER) trailers = payload.toString("latin1");
    else messages.push(payload);
    at += 5 + length;
  }
  return { messages, trailers };
}

/**
 * Returns a response's trailer lines, taken from its trailer frame or, for a trailers-only response, from its headers.
 * @param {Answer} response
 */
export function parseTrailers({ headers, body }) {
  if (body.length > 0) return parse(body).trailers;
  const names = ["grpc-status", "grpc-message", "grpc-status-details-bin"].filter((name) => name in headers);
  return names.map((name) => `${name}:${headers[name]}\r\n`).join("");
}

/**
 * Returns a response's `grpc-status`. Throws unless the trailer is in the format that Cloudflare's edge can translate.
 * @param {Answer} response
 */
export function grpcStatus(response) {
  const trailers = parseTrailers(response);
  const found = /^grpc-status:(\d+)\r\n/m.exec(trailers ?? "");
  if (!found) throw new Error(`no grpc-status in ${JSON.stringify(trailers)}`);
  return Number(found[1]);
}

/**
 * Decodes the `google.rpc.Status` in a response's trailers. Returns `null` if there is none.
 * @param {Answer} response
 */
export function statusDetails(response) {
  const found = /^grpc-status-details-bin:([^\r]*)\r\n/m.exec(parseTrailers(response) ?? "");
  return found && decode("google.rpc.Status", Buffer.from(found[1], "base64"));
}

/**
 * Encodes `fields` as header lines in a head frame (flag 0x40).
 * @param {Record<string, string | number>} fields
 */
export function headFrame(fields) {
  const lines = Object.entries(fields).map(([name, value]) => `${name}:${value}\r\n`);
  return frame(Buffer.from(lines.join("")), 0x40);
}
