// @ts-check
// The WebSocket behind `edge/src/rpc_websocket.rs`. It waits for the caller's head frame, then carries a stream and
// unary calls.

/** @import { BodySource, RequestSink, SocketCalls } from "./index.js" */
import { waitUntil } from "cloudflare:workers";
import { SOCKET_BUFFER_BYTES_MAX, toCloseCode, openSocket, runStream, sendAndClose } from "./http.js";
import { InstanceWatch } from "./wasm_instance.js";

/** How long a socket may stay open before its caller is admitted. */
const ADMISSION_MS = 20_000;
const EARLY_MESSAGES_MAX = 4;
const HEAD_FLAG = 0x40;
const GOING_AWAY_CLOSE_CODE = 1001;

export class CallSocket {
  #socket;
  /** The messages that arrive before admission. @type {Uint8Array[]} */
  #earlyMessages = [];
  #firstMessage = Promise.withResolvers();
  /** Aborted when the caller is admitted, is rejected or disconnects. */
  #admissionWait = new AbortController();

  constructor(/** @type {string} */ subprotocol, /** @type {number} */ earlyBytesMax) {
    const { ours, response } = openSocket(new Headers({ "sec-websocket-protocol": subprotocol }));
    this.#socket = ours;
    this.response = response;
    const { signal } = this.#admissionWait;
    const abort = () => {
      this.#admissionWait.abort();
      try {
        ours.close(GOING_AWAY_CLOSE_CODE);
      } catch {
        // Expected: `close` throws if the socket is already closed.
      }
    };
    let bytes = 0;
    const bufferMessage = (/** @type {MessageEvent} */ { data }) => {
      bytes += data instanceof ArrayBuffer ? data.byteLength : Infinity;
      if (bytes > earlyBytesMax || this.#earlyMessages.length === EARLY_MESSAGES_MAX) return abort();
      this.#earlyMessages.push(new Uint8Array(data));
      this.#firstMessage.resolve(undefined);
    };
    ours.addEventListener("message", bufferMessage, { signal });
    ours.addEventListener("close", abort, { signal });
    ours.addEventListener("error", abort, { signal });
    const timer = setTimeout(abort, ADMISSION_MS);
    const watch = new InstanceWatch();
    watch.lost.then(abort);
    signal.addEventListener("abort", () => {
      clearTimeout(timer);
      watch.end();
      this.#firstMessage.resolve(undefined);
    });
  }

  /** Resolves with the client's first message, or with `undefined` if the socket closes without one. */
  async firstMessage() {
    await this.#firstMessage.promise;
    return this.#earlyMessages.shift();
  }

  /** Sends a status as a trailer frame, and closes the socket. */
  reject(/** @type {Uint8Array} */ trailers, /** @type {number} */ status) {
    this.#admissionWait.abort();
    sendAndClose(this.#socket, trailers, toCloseCode(status));
  }

  /**
   * Sends `greeting` (the server's first message, which carries the response headers) and runs the stream. An incoming
   * message that starts with a head frame (a call's headers) is handled as a unary call.
   * @param {Uint8Array} greeting
   * @param {BodySource} source
   * @param {RequestSink} requests
   * @param {SocketCalls} calls
   */
  run(greeting, source, requests, calls) {
    if (this.#admissionWait.signal.aborted) return source.cancel();
    this.#admissionWait.abort();
    let isRejected = false;
    const onBinaryMessage = (/** @type {Uint8Array} */ bytes) => {
      if (isRejected) return;
      if (bytes[0] !== HEAD_FLAG) return requests.onBinaryMessage(bytes);
      try {
        const pendingResponse = calls.respond(bytes, this.#socket.bufferedAmount > SOCKET_BUFFER_BYTES_MAX);
        // A call must finish and free its memory, even if the client disconnects.
        waitUntil(pendingResponse.then((response) => this.#send(response)));
      } catch (reason) {
        isRejected = true;
        requests.reject(String(reason));
      }
    };
    this.#send(greeting);
    runStream(this.#socket, source, {
      onBinaryMessage,
      onTextMessage: () => requests.onTextMessage(),
      onClientDisconnected: () => requests.onClientDisconnected(),
    });
    for (const bytes of this.#earlyMessages.splice(0)) onBinaryMessage(bytes);
  }

  #send(/** @type {Uint8Array} */ message) {
    try {
      this.#socket.send(message);
    } catch {
      // Expected: the socket has closed. The client retries its unanswered calls over HTTP.
    }
  }
}
