// Intercepts the package's `fetch` calls, so that a test can inspect them or answer instead of the deployment.

/** @import { Fields } from "./messages.js" */
import { frame } from "./raw_http.mjs";
import { decode, encode } from "./wire.mjs";

/** @typedef {{ path: string, method: string | undefined, body: Buffer, headers: Headers }} Call */
/**
 * @typedef {(call: Call, pass: () => Promise<Response>) => Response | undefined | Promise<Response | undefined>}
 *   Handler
 */

/**
 * A gRPC-Web response of frames.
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
 * The response with one message.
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

/** Watches every `fetch` until it is closed. */
export class FetchInterceptor {
  #fetch = globalThis.fetch;
  /** @type {Call[]} The calls, in their order: path and body. */
  calls = [];
  /**
   * An optional handler that answers a call. `pass` forwards the call, and so does returning nothing.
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

  /** Forgets the calls and lets everything through. */
  reset() {
    this.calls = [];
    this.inPlace = undefined;
  }

  close() {
    globalThis.fetch = this.#fetch;
  }
}
