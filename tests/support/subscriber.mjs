// A frame-level Subscribe client, over a request body or a WebSocket.

/** @import { Case, Position, StreamFrame, Topic } from "./messages.js" */
import http from "node:http";
import net from "node:net";
import { frame } from "./raw_http.mjs";
import { decode, encode } from "./wire.mjs";

/** @typedef {{ status?: number, cut?: boolean }} Ending */

const PATH = "/xmtp.backend.v1.SubscriptionService/Subscribe";
const TRAILERS = 0x80;
const HEADER_BYTES = 5;

/**
 * Parses the `grpc-status` from a trailer frame's payload.
 * @param {Buffer} payload
 */
const parseStatus = (payload) => Number(/^grpc-status:(\d+)\r\n/m.exec(payload.toString("latin1"))?.[1]);

/** The base class of both transports: a queue of decoded frames, and the final status. */
class Subscriber {
  /** @type {StreamFrame[]} */
  #waiting = [];
  /** @type {((frame: StreamFrame | undefined) => void)[]} */
  #takers = [];
  /** @type {Ending | undefined} How the stream ended, or `undefined` while it is still open. */
  ended;

  /**
   * Handles one incoming frame.
   * @param {number} flags @param {Buffer} payload
   */
  take(flags, payload) {
    if (flags & TRAILERS) this.finish({ status: parseStatus(payload) });
    else this.#deliver(decode("xmtp.backend.v1.SubscribeResponse", payload).response);
  }

  /** @param {StreamFrame} frame */
  #deliver(frame) {
    const taker = this.#takers.shift();
    if (taker) taker(frame);
    else this.#waiting.push(frame);
  }

  /** @param {Ending} ended */
  finish(ended) {
    this.ended = { ...ended, ...this.ended };
    for (const taker of this.#takers.splice(0)) taker(undefined);
  }

  /** Returns the next frame, or `undefined` once the stream has ended. Pings are answered and skipped. */
  async next() {
    for (;;) {
      const frame = await this.nextIncludingPings();
      if (frame?.case !== "ping") return frame;
      this.pong(frame.value.nonce);
    }
  }

  /**
   * Returns the next frame, including Pings.
   * @returns {Promise<StreamFrame | undefined>}
   */
  nextIncludingPings() {
    if (this.#waiting.length > 0) return Promise.resolve(this.#waiting.shift());
    if (this.ended) return Promise.resolve(undefined);
    return new Promise((resolve) => this.#takers.push(resolve));
  }

  /**
   * Sends an encoded frame. Each transport must override this method.
   * @param {Buffer<ArrayBuffer>} _bytes
   */
  sendFrame(_bytes) {
    throw new Error("a transport must override sendFrame");
  }

  /** @param {Case} request */
  send(request) {
    this.sendFrame(frame(Buffer.from(encode("xmtp.backend.v1.SubscribeRequest", { request }))));
  }

  /** @param {number | bigint} id @param {Position[]} [adds] @param {Topic[]} [removes] */
  update(id, adds = [], removes = []) {
    this.send({ case: "update", value: { id: BigInt(id), adds, removes } });
  }

  /** @param {number | bigint} nonce */
  ping(nonce) {
    this.send({ case: "ping", value: { nonce: BigInt(nonce) } });
  }

  /** @param {bigint} nonce */
  pong(nonce) {
    this.send({ case: "pong", value: { nonce } });
  }
}

/** A subscriber that streams its requests in the body of a long-lived POST. */
class DuplexSubscriber extends Subscriber {
  /** @type {http.ClientRequest | undefined} */
  #request;
  /** @type {http.IncomingMessage | undefined} */
  response;
  /** @type {http.IncomingHttpHeaders} */
  headers = {};

  /**
   * @param {string} url @param {{ headers?: http.OutgoingHttpHeaders }} [options] @returns {Promise<DuplexSubscriber>}
   */
  static open(url, { headers = {} } = {}) {
    const subscriber = new DuplexSubscriber();
    return new Promise((resolve, reject) => {
      const options = { method: "POST", headers: { "content-type": "application/grpc-web+proto", ...headers } };
      const request = http.request(new URL(PATH, url), options, (response) => {
        subscriber.headers = response.headers;
        subscriber.response = response;
        if ("grpc-status" in response.headers) subscriber.finish({ status: Number(response.headers["grpc-status"]) });
        let rest = Buffer.alloc(0);
        response.on("data", (piece) => {
          rest = Buffer.concat([rest, piece]);
          while (rest.length >= HEADER_BYTES && rest.length >= HEADER_BYTES + rest.readUInt32BE(1)) {
            const end = HEADER_BYTES + rest.readUInt32BE(1);
            subscriber.take(rest[0], rest.subarray(HEADER_BYTES, end));
            rest = rest.subarray(end);
          }
        });
        response.on("close", () => subscriber.finish({ cut: true }));
        resolve(subscriber);
      });
      request.on("error", (error) => {
        subscriber.finish({ cut: true });
        reject(error);
      });
      request.flushHeaders();
      subscriber.#request = request;
    });
  }

  /**
   * Writes a frame, and resolves once it has been flushed to the operating system or the connection has failed.
   * @param {Buffer<ArrayBuffer>} bytes
   */
  sendFrame(bytes) {
    return new Promise((resolve) => this.#request?.write(bytes, resolve));
  }

  /** Closes the client's sending side. */
  end() {
    this.#request?.end();
  }

  /** Aborts the connection. */
  leave() {
    this.#request?.destroy();
  }
}

/** A subscriber that uses a WebSocket, as browsers do. */
class SocketSubscriber extends Subscriber {
  #socket;
  #closed;

  /** @param {WebSocket} socket */
  constructor(socket) {
    super();
    this.#socket = socket;
    this.#closed = new Promise((resolve) => socket.addEventListener("close", ({ code }) => resolve(code)));
  }

  /** @param {string} url @param {{ protocols?: string[] }} [options] @returns {Promise<SocketSubscriber>} */
  static open(url, { protocols } = {}) {
    const socket = new WebSocket(new URL(PATH, url.replace(/^http/, "ws")), protocols);
    socket.binaryType = "arraybuffer";
    const subscriber = new SocketSubscriber(socket);
    return new Promise((resolve, reject) => {
      socket.addEventListener("open", () => resolve(subscriber));
      socket.addEventListener("error", () => reject(new Error("the socket does not open")));
      socket.addEventListener("message", ({ data }) => {
        const bytes = Buffer.from(data);
        if (bytes.readUInt32BE(1) !== bytes.length - HEADER_BYTES) throw new Error("a message is not one frame");
        subscriber.take(bytes[0], bytes.subarray(HEADER_BYTES));
      });
      socket.addEventListener("close", () => subscriber.finish({ cut: true }));
    });
  }

  /** @param {Buffer<ArrayBuffer>} bytes */
  sendFrame(bytes) {
    this.#socket.send(bytes);
  }

  /** @param {string} text */
  sendText(text) {
    this.#socket.send(text);
  }

  /** Closes the client's sending side. */
  end() {
    this.sendFrame(frame(Buffer.alloc(0), TRAILERS));
  }

  leave() {
    this.#socket.close();
  }

  /** Resolves to the WebSocket close code once the socket has closed. */
  closed() {
    return this.#closed;
  }
}

/** The subscriber classes, keyed by a description of their transport. */
export const TRANSPORTS = {
  "an open request body": DuplexSubscriber,
  "a WebSocket": SocketSubscriber,
};

/** A WebSocket client that sends frames but reads nothing until `read` is called. */
export class NonReadingSocket {
  connection = new net.Socket();

  /** @param {string} url @param {{ address?: string }} [options] @returns {Promise<NonReadingSocket>} */
  static open(url, { address } = {}) {
    const deaf = new NonReadingSocket();
    const { hostname, port, host } = new URL(url);
    return new Promise((resolve, reject) => {
      const connection = deaf.connection.connect({ port: Number(port), host: hostname, localAddress: address });
      connection.on("error", reject);
      connection.once("data", (head) => {
        connection.pause();
        if (head.toString("latin1").startsWith("HTTP/1.1 101")) resolve(deaf);
        else reject(new Error(head.toString("latin1")));
      });
      const lines = [
        `GET ${PATH} HTTP/1.1`,
        `Host: ${host}`,
        "Upgrade: websocket",
        "Connection: Upgrade",
        "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==",
        "Sec-WebSocket-Version: 13",
      ];
      connection.write(`${lines.join("\r\n")}\r\n\r\n`);
    });
  }

  /**
   * Sends a request as one short binary message, masked with zeros.
   * @param {Case} request
   */
  send(request) {
    const message = frame(Buffer.from(encode("xmtp.backend.v1.SubscribeRequest", { request })));
    if (message.length > 125) throw new Error("too long for this client");
    this.connection.write(Buffer.concat([Buffer.from([0x82, 0x80 | message.length, 0, 0, 0, 0]), message]));
  }

  /** Resumes reading, and resolves to the `grpc-status`, or to `undefined` if the connection closes without one. */
  read() {
    return new Promise((resolve) => {
      let end = Buffer.alloc(0);
      this.connection.on("data", (/** @type {Buffer} */ piece) => {
        end = Buffer.concat([end, piece]).subarray(-512);
        const found = /grpc-status:(\d+)\r\n/.exec(end.toString("latin1"));
        if (found) resolve(Number(found[1]));
      });
      this.connection.on("close", () => resolve(undefined));
      this.connection.resume();
    });
  }

  leave() {
    this.connection.destroy();
  }
}
