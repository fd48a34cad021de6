// Intercepts the client package's `fetch` calls, so that a test can inspect them or stub the deployment's responses.

/** @import { Fields } from "./messages.js" */
import { frame } from "./raw_http.mjs";
import { decode, encode } from "./wire.mjs";

/** @typedef {{ path: string, method: string | undefined, body: Buffer, headers: Headers }} Call */
/**
 * @typedef {(call: Call, pass: () => Promise<Response>) => Response | undefined | Promise<Response | undefined>}
 *   Handler
 */

/**
 * Builds a gRPC-Web response from the given frames.
 * @param {...Buffer} frames
 */
const framesResponse = (...frames) =>
  new Response(Buffer.concat(frames), { headers: { "content-type": "application/grpc-web+proto" } });

/**
 * Builds a trailers-only response.
 * @param {number} status
 */
export function errorResponse(status, message = "") {
  const trailers = { "grpc-status": String(status), "grpc-message": encodeURIComponent(message) };
  return new Response(null, { headers: { "content-type": "application/grpc-web+proto", ...trailers } });
}

/**
 * Builds a successful gRPC-Web response that contains a single message of type `name`.
 * @param {string} name @param {Fields} fields
 */
export function messageResponse(name, fields) {
  return framesResponse(frame(Buffer.from(encode(name, fields))), frame(Buffer.from("grpc-status:0\r\n"), 0x80));
}

/**
 * Decodes the message of a successful response.
 * @param {Response} response @param {string} name
 */
export async function decodeResponse(response, name) {
  const body = Buffer.from(await response.arrayBuffer());
  return decode(name, body.subarray(5, 5 + body.readUInt32BE(1)));
}

/** Replaces the global `fetch` and records every call until `close` is called. */
export class FetchInterceptor {
  #fetch = globalThis.fetch;
  /** @type {Call[]} The recorded calls, in the order in which they were made. */
  calls = [];
  /**
   * An optional handler that responds to a call in place of the deployment. To forward the call instead, call `pass` or
   * return `undefined`.
   * @type {Handler | undefined}
   */
  inPlace = undefined;

  constructor() {
    globalThis.fetch = async (url, init) => {
      const path = new URL(String(url)).pathname;
      const body = Buffer.from(/** @type {Uint8Array} */ (init?.body));
      const call = { path, method: path.split("/").at(-1), body, headers: new Headers(init?.headers) };
      this.calls.push(call);
      const pass = () => this.#fetch(url, init);
      return (await this.inPlace?.(call, pass)) ?? pass();
    };
  }

  /** Clears the recorded calls and removes the handler, so that all calls are forwarded. */
  reset() {
    this.calls = [];
    this.inPlace = undefined;
  }

  close() {
    globalThis.fetch = this.#fetch;
  }
}
