// A low-overhead HTTP/1.1 client. `Connection` sends prebuilt requests one at a time on a persistent connection.
// It parses only enough of a response to find its status and its end.

import net from "node:net";

const HEAD_END = Buffer.from("\r\n\r\n");
const LINE_END = Buffer.from("\r\n");
const EMPTY = Buffer.alloc(0);

/** @param {string} path @param {Record<string, string>} headers @param {Buffer} body */
export function encodePost(path, headers, body) {
  const lines = Object.entries({ host: "localhost", "content-length": body.length, ...headers }).map(
    ([name, value]) => `${name}: ${value}\r\n`,
  );
  return Buffer.concat([Buffer.from(`POST ${path} HTTP/1.1\r\n${lines.join("")}\r\n`), body]);
}

/** Parses one response incrementally. */
export class ResponseParser {
  /** @type {Buffer} */
  #rest = EMPTY;
  /** @type {(bytes: Buffer) => number} Parses the next part, and returns how many bytes it has used. */
  #read = (bytes) => this.#readHead(bytes);
  #skip = 0;
  #isChunked = false;
  isWhole = false;
  status = 0;
  /** The status line and the headers, in lower case. */
  head = "";
  /** @type {Buffer[]} The body as a list of buffers, without chunk headers. */
  body = [];

  /** @param {Buffer} bytes */
  push(bytes) {
    let left = this.#rest.length > 0 ? Buffer.concat([this.#rest, bytes]) : bytes;
    this.#rest = EMPTY;
    while (!this.isWhole && left.length > 0) {
      const used = this.#read(left);
      if (used === 0) {
        this.#rest = left;
        return;
      }
      left = left.subarray(used);
    }
  }

  /** @param {Buffer} bytes */
  #readHead(bytes) {
    const end = bytes.indexOf(HEAD_END);
    if (end < 0) return 0;
    const head = bytes.toString("latin1", 0, end).toLowerCase();
    this.head = head;
    this.status = Number(head.slice(9, 12));
    this.#isChunked = head.includes("\r\ntransfer-encoding: chunked");
    if (this.#isChunked) {
      this.#read = (left) => this.#readChunkHead(left);
    } else {
      this.#skip = Number(/\r\ncontent-length: (\d+)/.exec(head)?.[1] ?? 0);
      this.isWhole = this.#skip === 0;
      this.#read = (left) => this.#readContent(left);
    }
    return end + HEAD_END.length;
  }

  /** @param {Buffer} bytes */
  #readChunkHead(bytes) {
    const end = bytes.indexOf(LINE_END);
    if (end < 0) return 0;
    this.#skip = Number.parseInt(bytes.toString("latin1", 0, end), 16);
    const isLast = this.#skip === 0;
    this.#read = isLast ? (left) => this.#readLineEnd(left, true) : (left) => this.#readContent(left);
    return end + LINE_END.length;
  }

  /** @param {Buffer} bytes */
  #readContent(bytes) {
    const taken = bytes.subarray(0, this.#skip);
    this.body.push(taken);
    this.#skip -= taken.length;
    if (this.#skip === 0) {
      this.isWhole = !this.#isChunked;
      this.#read = (left) => this.#readLineEnd(left, false);
    }
    return taken.length;
  }

  /** @param {Buffer} bytes @param {boolean} isLast */
  #readLineEnd(bytes, isLast) {
    if (bytes.length < LINE_END.length) return 0;
    this.isWhole = isLast;
    this.#read = (left) => this.#readChunkHead(left);
    return LINE_END.length;
  }
}

/** A persistent HTTP/1.1 connection that sends one request at a time. */
export class Connection {
  #socket;
  #response = new ResponseParser();
  /** @type {Omit<PromiseWithResolvers<ResponseParser>, "promise"> | undefined} */
  #settle;

  /** @param {number} port @returns {Promise<Connection>} */
  static open(port) {
    return new Promise((resolve, reject) => {
      const socket = net.connect({ port, host: "127.0.0.1", noDelay: true });
      socket.once("error", reject);
      socket.once("connect", () => {
        socket.off("error", reject);
        resolve(new Connection(socket));
      });
    });
  }

  /** @param {net.Socket} socket */
  constructor(socket) {
    this.#socket = socket;
    socket.on("data", (/** @type {Buffer} */ bytes) => this.#onData(bytes));
    socket.on("error", (error) => this.#settle?.reject(error));
    socket.on("close", () => this.#settle?.reject(new Error("the connection was closed")));
  }

  /** @param {Buffer} bytes */
  #onData(bytes) {
    this.#response.push(bytes);
    if (!this.#response.isWhole) return;
    this.#settle?.resolve(this.#response);
    this.#settle = undefined;
  }

  /** @param {Buffer} request @returns {Promise<ResponseParser>} */
  send(request) {
    return new Promise((resolve, reject) => {
      this.#response = new ResponseParser();
      this.#settle = { resolve, reject };
      this.#socket.write(request);
    });
  }

  close() {
    this.#settle = undefined;
    this.#socket.destroy();
  }
}
