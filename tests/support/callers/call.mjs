// A common interface for making a gRPC call with any client library, used by tests/clients/four_clients.test.mjs.

import { until } from "../until.mjs";

/** @typedef {{ code: number, text: string, details: Uint8Array }} End The status with which a call ends. */
/** @typedef {{ timeoutMs?: number, headers?: Record<string, string> }} Options */
/** @typedef {{ send(bytes: Uint8Array): void, halfClose(): void, cancel(): void }} Handle */
/**
 * @typedef {object} Listener
 * @property {(headers: Record<string, string>) => void} headers
 * @property {(bytes: Uint8Array) => void} message
 * @property {(end: End) => void} end
 * @property {(error: Error) => void} fail Called when the client itself fails, rather than the call.
 */
/**
 * An adapter for one gRPC client library.
 * @typedef {object} Caller
 * @property {string} name
 * @property {(path: string, options: Options, listener: Listener) => Handle} begin
 */

export class Call {
  /** @type {Record<string, string> | undefined} The response headers, once they have arrived. */
  headers;
  /** @type {End | undefined} */
  ended;
  /** @type {Error | undefined} */
  #failure;
  /** @type {Uint8Array[]} */
  #messages = [];
  #handle;

  /** @param {Caller} caller @param {string} path @param {Options} [options] */
  constructor(caller, path, options = {}) {
    this.#handle = caller.begin(path, options, {
      headers: (headers) => {
        this.headers = headers;
      },
      message: (bytes) => this.#messages.push(bytes),
      end: (end) => {
        this.ended ??= end;
      },
      fail: (error) => {
        this.#failure = error;
      },
    });
  }

  /** @param {Uint8Array} bytes */
  send(bytes) {
    this.#handle.send(bytes);
  }

  halfClose() {
    this.#handle.halfClose();
  }

  cancel() {
    this.#handle.cancel();
  }

  /** Waits for the next message and returns it. Throws if the call ends without one. */
  async next() {
    await this.#until("a message", () => this.#messages.length > 0 || this.ended);
    if (this.#messages.length === 0) throw new Error(`the call ended: ${JSON.stringify(this.ended)}`);
    return this.#messages.shift();
  }

  /** Waits for the call's final status, ignoring any messages. */
  async end() {
    await this.#until("the end of the call", () => this.ended);
    return /** @type {End} */ (this.ended);
  }

  /** @param {string} what @param {() => unknown} probe */
  async #until(what, probe) {
    await until(what, () => probe() || this.#failure);
    if (this.#failure) throw this.#failure;
  }

  /** Waits for a unary call to end, and returns its status, its headers and its response message, if any. */
  async unary() {
    const end = await this.end();
    if (end.code === 0 && this.#messages.length !== 1) throw new Error(`${this.#messages.length} messages`);
    return { ...end, message: this.#messages[0], headers: this.headers };
  }
}
