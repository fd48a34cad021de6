// The two transports of the benchmark's clients: a WebSocket whose messages are awaited, and a reused HTTP connection.

import { once } from "node:events";
import { Connection, encodePost } from "../../support/counting/http.mjs";

/** How long an HTTP connection is reused after its last response. The runtime closes an idle one after five seconds. */
const IDLE_MS_MAX = 3_000;

/** A queue of incoming messages with one consumer. */
class Inbox {
  #messages = [];
  #waiting;
  #error;

  push(message) {
    if (this.#waiting) this.#waiting.resolve(message);
    else this.#messages.push(message);
    this.#waiting = undefined;
  }

  fail(error) {
    this.#error = error;
    this.#waiting?.reject(error);
  }

  async next() {
    if (this.#messages.length > 0) return this.#messages.shift();
    if (this.#error) throw this.#error;
    this.#waiting = Promise.withResolvers();
    return this.#waiting.promise;
  }
}

/** A WebSocket that sorts its incoming messages, as buffers, into `responses` and `stream`. */
export class Socket {
  #socket;
  responses = new Inbox();
  stream = new Inbox();

  /** `isResponse` tells the two kinds of message apart. `options` may contain `protocols` and `headers`. */
  static async open(port, path, isResponse, options) {
    const socket = new Socket(new WebSocket(`ws://127.0.0.1:${port}${path}`, options), isResponse);
    await once(socket.#socket, "open");
    return socket;
  }

  constructor(socket, isResponse) {
    this.#socket = socket;
    socket.binaryType = "arraybuffer";
    socket.onmessage = ({ data }) => {
      const bytes = Buffer.from(data);
      (isResponse(bytes) ? this.responses : this.stream).push(bytes);
    };
    socket.onclose = ({ code }) => {
      for (const inbox of [this.responses, this.stream])
        inbox.fail(new Error(`the WebSocket closed with code ${code}`));
    };
  }

  send(message) {
    this.#socket.send(message);
  }

  close() {
    this.#socket.close();
  }
}

/** Sends one HTTP request at a time, on a connection that is opened when it is needed. */
export class HttpClient {
  #port;
  #connection;
  #usedAt = -Infinity;

  constructor(port) {
    this.#port = port;
  }

  async post(path, headers, body) {
    if (performance.now() - this.#usedAt > IDLE_MS_MAX) {
      this.close();
      this.#connection = await Connection.open(this.#port);
    }
    const response = await this.#connection.send(encodePost(path, headers, body));
    this.#usedAt = performance.now();
    return response;
  }

  close() {
    this.#connection?.close();
  }
}
