// A low-overhead WebSocket client that only counts messages. Used for both the baseline and the backend.

import net from "node:net";

const BINARY = 0x2;
const CLOSE = 0x8;
const LONG_LENGTH = 126;
const LONGER_LENGTH = 127;

/** Encodes a client message, with an all-zero mask. */
function encodeClientFrame(/** @type {Buffer} */ payload) {
  const head = Buffer.alloc(payload.length < LONG_LENGTH ? 6 : payload.length < 1 << 16 ? 8 : 14);
  head[0] = 0x80 | BINARY;
  if (head.length === 6) {
    head[1] = 0x80 | payload.length;
  } else if (head.length === 8) {
    head[1] = 0x80 | LONG_LENGTH;
    head.writeUInt16BE(payload.length, 2);
  } else {
    head[1] = 0x80 | LONGER_LENGTH;
    head.writeBigUInt64BE(BigInt(payload.length), 2);
  }
  return Buffer.concat([head, payload]);
}

export class Listener {
  #connection = new net.Socket();
  /** @type {Buffer} */
  #rest = Buffer.alloc(0);
  #skip = 0;
  #isCounted = false;
  /** @type {(error: Error) => void} */
  #fail = () => {};
  /** The number of messages received so far. */
  count = 0;
  /** The total size in bytes of the frames received so far. */
  bytes = 0;
  /** Called after each message. */
  onMessage = () => {};
  isClosed = false;

  /** @param {number} port @param {string} path @returns {Promise<Listener>} */
  static open(port, path) {
    const listener = new Listener();
    return new Promise((resolve, reject) => {
      const connection = listener.#connection.connect({ port, host: "127.0.0.1" }).setNoDelay();
      connection.once("error", reject);
      connection.once("data", (/** @type {Buffer} */ head) => {
        const end = head.indexOf("\r\n\r\n");
        if (end < 0 || !head.toString("latin1").startsWith("HTTP/1.1 101")) {
          reject(new Error(`no WebSocket: ${head.toString("latin1")}`));
          return;
        }
        connection.off("error", reject);
        connection.on("error", () => {
          listener.isClosed = true;
        });
        connection.on("close", () => {
          listener.isClosed = true;
          listener.#fail(new Error("the stream ended"));
        });
        connection.on("data", (/** @type {Buffer} */ bytes) => listener.#onData(bytes));
        listener.#onData(head.subarray(end + 4));
        resolve(listener);
      });
      const lines = [
        `GET ${path} HTTP/1.1`,
        "Host: localhost",
        "Upgrade: websocket",
        "Connection: Upgrade",
        "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==",
        "Sec-WebSocket-Version: 13",
      ];
      connection.write(`${lines.join("\r\n")}\r\n\r\n`);
    });
  }

  /** @param {Buffer} bytes */
  #onData(bytes) {
    this.bytes += bytes.length;
    let left = this.#rest.length > 0 ? Buffer.concat([this.#rest, bytes]) : bytes;
    for (;;) {
      if (this.#skip > left.length) {
        this.#skip -= left.length;
        this.#rest = Buffer.alloc(0);
        return;
      }
      left = left.subarray(this.#skip);
      this.#skip = 0;
      if (this.#isCounted) {
        this.#isCounted = false;
        this.count += 1;
        this.onMessage();
      }
      const length = this.#parseHeader(left);
      if (length === 0) {
        this.#rest = left;
        return;
      }
      left = left.subarray(length);
    }
  }

  /** Parses a frame header. Returns the header's length, or 0 if it is incomplete. */
  #parseHeader(/** @type {Buffer} */ bytes) {
    if (bytes.length < 2) return 0;
    const short = bytes[1] & 0x7f;
    const length = short < LONG_LENGTH ? 2 : short === LONG_LENGTH ? 4 : 10;
    if (bytes.length < length) return 0;
    this.#skip =
      short < LONG_LENGTH ? short : short === LONG_LENGTH ? bytes.readUInt16BE(2) : Number(bytes.readBigUInt64BE(2));
    this.#isCounted = (bytes[0] & 0x0f) === BINARY;
    if ((bytes[0] & 0x0f) === CLOSE) this.isClosed = true;
    return length;
  }

  /** @param {Buffer} payload */
  send(payload) {
    this.#connection.write(encodeClientFrame(payload));
  }

  /**
   * Resolves when `count` messages have arrived in total.
   * @param {number} count @returns {Promise<void>}
   */
  reach(count) {
    return new Promise((resolve, reject) => {
      const look = () => {
        if (this.count < count) return;
        this.onMessage = () => {};
        resolve();
      };
      this.onMessage = look;
      this.#fail = reject;
      if (this.isClosed) reject(new Error("the stream ended"));
      look();
    });
  }

  close() {
    this.#connection.destroy();
  }
}
