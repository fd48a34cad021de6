// Opens each kind of stream directly. The client would fall back to the next kind, hiding the very fault that the check
// is looking for.

/** @import { DeploymentConnection } from "./connection.mjs" */
import { on } from "node:events";
import { unescape } from "node:querystring";
import { cursorToWire } from "#client/backend/envelopes";
import { encodeFrame, prependHeadFrame } from "#client/backend/transport/frames";
import { SubscriptionService } from "#client/backend/transport/protobuf";
import { SUBPROTOCOLS } from "#client/backend/transport/socket";
import { encode, rpcPath } from "#client/backend/transport/wire";
import { StepFailure } from "./step.mjs";

/**
 * A stream transport. It subscribes to a topic, yields the raw bytes received, and returns a description of how the
 * stream ended.
 *
 * @typedef {(connection: DeploymentConnection, topic: string, signal: AbortSignal) => AsyncGenerator<Uint8Array,
 *   string>} StreamTransport
 */

const { subscribe, subscribeStatic } = SubscriptionService.method;

/** @type {StreamTransport} */
export async function* streamOverHttp(connection, topic, signal) {
  const headers = { ...connection.headers, "content-type": "application/grpc-web+proto", "x-grpc-web": "1" };
  const body = encodeFrame(encode(subscribeStatic.input, { topics: [cursorToWire({ topic, after: 0n })] }));
  const response = await connection.fetch(`${connection.url}${rpcPath(subscribeStatic)}`, {
    method: "POST",
    headers,
    body,
    signal,
  });
  if (response.body === null) throw new StepFailure("refused", "the stream was refused");
  try {
    yield* response.body;
    return "the response ended";
  } catch (error) {
    return connection.formatRedacted(error);
  }
}

/** @type {StreamTransport} */
export async function* streamOverWebSocket(connection, topic, signal) {
  // Like a browser, send the cookie in the handshake and the credential in the head frame. Node's WebSocket accepts
  // custom headers.
  const { cookie, ...head } = connection.headers;
  const options = /** @type {never} */ ({ protocols: SUBPROTOCOLS, headers: cookie ? { cookie } : {} });
  const socket = new WebSocket(`${connection.url.replace(/^http/, "ws")}${rpcPath(subscribe)}`, options);
  socket.binaryType = "arraybuffer";
  const value = { id: 1n, adds: [cursorToWire({ topic, after: 0n })] };
  socket.onopen = () => {
    socket.send(prependHeadFrame(head));
    socket.send(encodeFrame(encode(subscribe.input, { request: { case: "update", value } })));
  };
  let end = "the WebSocket failed";
  socket.onclose = ({ code }) => (end = `the WebSocket closed with code ${code}`);
  signal.addEventListener("abort", () => socket.close());
  for await (const [{ data }] of on(socket, "message", { signal, close: ["close", "error"] }))
    yield new Uint8Array(data);
  return end;
}

/** A reader that scans a raw stream for expected byte sequences. */
export class StreamScanner {
  #chunks;
  #hasStarted = false;

  /** @param {ReturnType<StreamTransport>} chunks */
  constructor(chunks) {
    this.#chunks = chunks;
  }

  /** Reads until `data` has arrived. Without `data`, waits for the first chunk. */
  async readUntil(data = Buffer.alloc(0)) {
    for (let recent = Buffer.alloc(0); ; ) {
      const { done, value } = await this.#chunks.next();
      if (done) {
        // If the backend ended the stream, its last frame contains the reason.
        const reason = /grpc-message: ?(.*)/.exec(recent.toString("latin1"))?.[1];
        throw new StepFailure(
          reason ? "refused" : this.#hasStarted ? "cut" : "unopened",
          reason ? unescape(reason) : value,
        );
      }
      recent = Buffer.concat([recent.subarray(-data.length), value]);
      if (recent.includes(data)) break;
    }
    this.#hasStarted = true;
  }
}
