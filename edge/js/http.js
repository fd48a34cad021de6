// @ts-check
// Response bodies and WebSockets for incoming requests.
//
// This replaces the body streams of the `worker` crate, which live in WebAssembly, so a panic would leave the client
// waiting. Our streams end with UNAVAILABLE instead. They also forward a page from a shard without copying it into
// WebAssembly and back.

/** @import { BodySource, RequestSink } from "./index.js" */
import { InstanceWatch } from "./wasm_instance.js";
import { withTimeout } from "./outgoing_connections.js";

/**
 * Creates a response whose body, if any, is sent one part at a time and without a `content-length`.
 * @param {number} status
 * @param {Headers} headers
 * @param {Uint8Array[]} parts
 */
export function wholeResponse(status, headers, parts) {
  if (parts.length === 0) return new Response(null, { status, headers });
  const stream = new ReadableStream({
    start(controller) {
      for (const part of parts) controller.enqueue(part);
      controller.close();
    },
  });
  return new Response(stream, { status, headers });
}

const TEXT_TYPE = "application/grpc-web-text";

/**
 * The size of the pieces into which a stream session splits long frames (`PIECE_BYTES` in
 * crates/topiclog/src/worker/stream/memory_accounting.rs).
 */
const FULL_PIECE_BYTES = 64 << 10;

const UNAVAILABLE = 14;
const INSTANCE_LOST_MESSAGE = "the call was interrupted by an internal failure";

/**
 * The trailer frame sent when the WebAssembly instance has crashed. Its status is UNAVAILABLE: the outcome is unknown,
 * and the caller may retry.
 */
const INSTANCE_LOST_TRAILERS = (() => {
  const trailers = new TextEncoder().encode(`grpc-status:${UNAVAILABLE}\r\ngrpc-message:${INSTANCE_LOST_MESSAGE}\r\n`);
  const frame = new Uint8Array(5 + trailers.length);
  frame[0] = 0x80;
  new DataView(frame.buffer).setUint32(1, trailers.length);
  frame.set(trailers, 5);
  return frame;
})();

/** Encodes `INSTANCE_LOST_TRAILERS` for the response's content type. */
function instanceLostTrailers(/** @type {string | null} */ contentType) {
  if (!contentType?.startsWith(TEXT_TYPE)) return INSTANCE_LOST_TRAILERS;
  return new TextEncoder().encode(btoa(String.fromCharCode(...INSTANCE_LOST_TRAILERS)));
}

/**
 * Builds the response for a request whose WebAssembly instance has crashed, without using WebAssembly. Logs `cause`.
 */
export function instanceLostResponse(/** @type {Request} */ request, /** @type {unknown} */ cause) {
  const requestId = crypto.randomUUID();
  console.error(`the call ${requestId} was interrupted: ${cause}`);
  const asked = (request.headers.get("content-type") ?? "").toLowerCase();
  const headers = new Headers({ "access-control-allow-origin": "*" });
  if (!/^application\/grpc-web|^text\/plain.*format=grpc-web/.test(asked)) return wholeResponse(503, headers, []);
  const contentType = asked.startsWith(TEXT_TYPE) ? `${TEXT_TYPE}+proto` : "application/grpc-web+proto";
  headers.set("content-type", contentType);
  headers.set("x-request-id", requestId);
  headers.set("access-control-expose-headers", "grpc-status, grpc-message, x-request-id");
  // Cloudflare may have translated the call from native gRPC, in which case the status must be in a trailer frame. Keep
  // this in sync with `may_be_from_native_grpc` in edge/src/response.rs.
  const mayBeTranslated = request.headers.has("cf-ray") && !request.headers.has("x-grpc-web");
  if (mayBeTranslated) return wholeResponse(200, headers, [instanceLostTrailers(contentType)]);
  headers.set("grpc-status", String(UNAVAILABLE));
  headers.set("grpc-message", INSTANCE_LOST_MESSAGE);
  return wholeResponse(200, headers, []);
}

/** Notifies `requests` that its client has disconnected. Does nothing if the WebAssembly instance is lost. */
function notifyDisconnected(/** @type {Pick<RequestSink, "onClientDisconnected">} */ requests) {
  try {
    requests.onClientDisconnected();
  } catch {
    // Expected: the call throws if the WebAssembly instance has crashed, which `wasm_instance.js` logs. The response
    // body's own `InstanceWatch` ends the response.
  }
}

/**
 * Like `streamResponse`, but for a bidirectional stream, where the client's frames arrive in the request body.
 *
 * If the response ends before the request, the runtime closes the connection. The client's next byte then resets it,
 * and the operating system drops all unsent bytes, including the status. The response therefore waits up to `lingerMs`
 * for the request to end.
 * @param {Headers} headers
 * @param {BodySource} source
 * @param {RequestSink} requests
 * @param {Request} request
 * @param {number} lingerMs
 */
export function duplexResponse(headers, source, requests, request, lingerMs) {
  let isOver = false;
  const receive = async () => {
    // Read only as fast as `requests` accepts the chunks. Once the response has ended, discard the rest.
    for await (const piece of request.body ?? []) {
      if (!isOver && !requests.push(piece)) await requests.ready();
    }
    requests.end();
  };
  // Expected: the client has aborted its request.
  const received = receive().catch(() => notifyDisconnected(requests));
  return streamResponse(headers, source, () => {
    isOver = true;
    return withTimeout(lingerMs, received);
  });
}

/** Sending pauses while a WebSocket has more than this many unsent bytes. */
export const SOCKET_BUFFER_BYTES_MAX = 1024 * 1024;

/** The interval for checking whether a full WebSocket buffer has drained. */
const SOCKET_POLL_MS = 25;

/** The close code for a failure is this number plus the gRPC status code. */
const STATUS_CLOSE_CODE = 4000;
const NORMAL_CLOSE_CODE = 1000;

/** Accepts a WebSocket. Returns the server's end and the upgrade response. */
export function openSocket(/** @type {Headers} */ headers) {
  const { 0: theirs, 1: ours } = new WebSocketPair();
  ours.binaryType = "arraybuffer";
  ours.accept();
  return { ours, response: new Response(null, { status: 101, webSocket: theirs, headers }) };
}

/**
 * Sends a final message and closes the WebSocket. Does nothing if the peer has already disconnected.
 * @param {WebSocket} webSocket
 * @param {Uint8Array} message
 * @param {number} code
 */
export function sendAndClose(webSocket, message, code) {
  try {
    webSocket.send(message);
    webSocket.close(code);
  } catch {
    // Expected: the client has disconnected, which the close event handles.
  }
}

/** Returns the WebSocket close code for a gRPC status code. */
export function toCloseCode(/** @type {number} */ status) {
  return status === 0 ? NORMAL_CLOSE_CODE : STATUS_CLOSE_CODE + status;
}

/**
 * Accepts a WebSocket, sends a status as a trailer frame, and closes it.
 * @param {Headers} headers @param {Uint8Array} trailers @param {number} status
 */
export function rejectSocket(headers, trailers, status) {
  const { ours, response } = openSocket(headers);
  sendAndClose(ours, trailers, toCloseCode(status));
  return response;
}

/**
 * Runs a stream on a WebSocket. Sends each frame from `source.next()` as one message, trailers last, and passes
 * incoming messages to `requests`. Pauses while the socket's buffer is full, so that the session notices a client that
 * does not read.
 * @param {WebSocket} ours @param {BodySource} source
 * @param {Pick<RequestSink, "onBinaryMessage" | "onTextMessage" | "onClientDisconnected">} requests
 */
export function runStream(ours, source, requests) {
  const watch = new InstanceWatch();
  let open = true;
  const onDisconnect = () => {
    if (!open) return;
    open = false;
    watch.end();
    notifyDisconnected(requests);
    try {
      source.cancel();
      ours.close();
    } catch {
      // Expected: these calls throw if the socket is already closed or the WebAssembly instance has crashed.
    }
  };
  ours.addEventListener("message", ({ data }) => {
    if (!open) return;
    try {
      if (data instanceof ArrayBuffer) requests.onBinaryMessage(new Uint8Array(data));
      else requests.onTextMessage();
    } catch {
      // Expected: `requests` throws if the WebAssembly instance has crashed, in which case `watch` ends the stream.
    }
  });
  ours.addEventListener("close", onDisconnect);
  ours.addEventListener("error", onDisconnect);
  watch.lost.then(() => {
    open = false;
    sendAndClose(ours, INSTANCE_LOST_TRAILERS, toCloseCode(UNAVAILABLE));
  });
  const trySend = (/** @type {Uint8Array} */ frame) => {
    const hasRoom = open && ours.bufferedAmount + frame.length <= SOCKET_BUFFER_BYTES_MAX;
    if (hasRoom) ours.send(frame);
    return hasRoom;
  };
  const deliver = async () => {
    for (;;) {
      const frame = await source.next(trySend);
      if (!open) return;
      if (frame === undefined) break;
      ours.send(frame);
      // Stop waiting once the stream has failed: only its status is left to send before the socket closes.
      while (open && !source.isDrained() && ours.bufferedAmount > SOCKET_BUFFER_BYTES_MAX) {
        await new Promise((resolve) => setTimeout(resolve, SOCKET_POLL_MS));
      }
    }
    const status = source.status();
    open = false;
    watch.end();
    ours.close(toCloseCode(status));
  };
  deliver().catch(() => {
    // Expected: the socket has closed, or the WebAssembly instance has crashed. After a crash, `wasm_instance.js` logs
    // it and `watch` sends the status.
    if (!watch.isLost) onDisconnect();
  });
}

/**
 * Accepts a WebSocket, and runs a stream on it.
 * @param {Headers} headers @param {BodySource} source @param {RequestSink} requests
 */
export function streamSocket(headers, source, requests) {
  const { ours, response } = openSocket(headers);
  runStream(ours, source, requests);
  return response;
}

/** The period of the timer that keeps a response open. Any period works, and a long one costs least. */
const KEEP_OPEN_MS = 3_600_000;

/**
 * Streams the chunks from `source.next()` as a response body, until it returns `undefined`. Calls `source.cancel()` if
 * the client disconnects. Awaits `beforeClose()` after the last chunk.
 * @param {Headers} headers @param {BodySource} source @param {() => Promise<void>} [beforeClose]
 */
export function streamResponse(headers, source, beforeClose) {
  const watch = new InstanceWatch();
  // The runtime terminates a request as hung when it has neither a timer nor I/O pending, which can be true of an idle
  // stream.
  const keepOpen = setInterval(() => {}, KEEP_OPEN_MS);
  let isCancelled = false;
  let mayBeInFrame = false;
  const release = () => {
    watch.end();
    clearInterval(keepOpen);
  };
  const close = async (/** @type {ReadableStreamDefaultController} */ controller) => {
    release();
    await beforeClose?.();
    if (!isCancelled) controller.close();
  };
  const abortBody = (/** @type {ReadableStreamDefaultController} */ controller, /** @type {string} */ reason) => {
    release();
    controller.error(new Error(reason));
  };
  const body = new ReadableStream(
    {
      start(controller) {
        watch.lost.then(() => {
          // A client would misread trailers sent in the middle of a frame as message bytes.
          if (mayBeInFrame) return abortBody(controller, INSTANCE_LOST_MESSAGE);
          controller.enqueue(instanceLostTrailers(headers.get("content-type")));
          return close(controller);
        });
      },
      async pull(controller) {
        if (watch.isLost) return;
        try {
          const chunk = await source.next();
          mayBeInFrame = chunk?.length === FULL_PIECE_BYTES;
          if (chunk) controller.enqueue(chunk);
          else if (!isCancelled && source.isTruncated()) abortBody(controller, "the client is not reading the stream");
          else await close(controller);
        } catch (error) {
          // If the WebAssembly instance has crashed, `watch` sends the status. Rethrowing would abort the response
          // before it could do so.
          if (!watch.isLost) throw error;
        }
      },
      cancel() {
        isCancelled = true;
        release();
        if (!watch.isLost) source.cancel();
      },
    },
    { highWaterMark: 0 },
  );
  return new Response(body, { headers });
}
