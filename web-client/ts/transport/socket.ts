/**
 * Runs a stream over a WebSocket (docs/decisions/0012). Every message is one binary frame, and the server's last
 * message is a trailer frame.
 */
import { toBase64url } from "../base64url.js";
import type { Caller } from "./credential.js";
import { type Arrival, frame, FrameReader } from "./frames.js";
import { CODES, localEnd, type End } from "./status.js";
import type { Carrier } from "./stream.js";

/** How long a WebSocket may take to open and to bring its first frame, in milliseconds. */
const START_MS = 10_000;
/** A close code is this number plus the gRPC status code. */
const CLOSE_CODE_BASE = 4000;
/** The subprotocol prefix that carries the token, because a page cannot set WebSocket headers. */
const TOKEN_SUBPROTOCOL = "conclave.bearer.";
/** The same for the proof of an agent. */
const PROOF_SUBPROTOCOL = "conclave.agent.";
/** A subprotocol for the server to choose, so that it echoes neither of them. */
const SUBPROTOCOL = "grpc-web";

/**
 * Opens a WebSocket at `url`. Calls `onVerdict` with true when the first frame arrives, or with false if the socket
 * fails before that.
 */
export function carryBySocket(
  url: string,
  { token, proof }: Caller,
  sink: (arrival: Arrival) => void,
  onVerdict: (gotThrough: boolean) => void,
): Carrier {
  const protocols = token === undefined ? [] : [TOKEN_SUBPROTOCOL + toBase64url(new TextEncoder().encode(token))];
  if (proof !== undefined) protocols.push(PROOF_SUBPROTOCOL + proof);
  if (protocols.length > 0) protocols.unshift(SUBPROTOCOL);
  let socket: WebSocket;
  try {
    socket = new WebSocket(url.replace(/^http/, "ws"), protocols);
  } catch (cause) {
    // The page's security policy or the mixed-content rules may forbid the WebSocket.
    queueMicrotask(() => {
      onVerdict(false);
      sink({ end: localEnd("unavailable", "there can be no WebSocket here", cause) });
    });
    return { pull: () => undefined, send: () => undefined, close: () => undefined };
  }
  socket.binaryType = "arraybuffer";
  const waiting: Uint8Array<ArrayBuffer>[] = [];
  let isOver = false;
  const close = () => {
    isOver = true;
    clearTimeout(start);
    socket.close();
  };
  const end = (end: End) => {
    if (isOver) return;
    close();
    sink({ end });
  };
  const start = setTimeout(() => {
    onVerdict(false);
    end(localEnd("unavailable", "the WebSocket did not open in time"));
  }, START_MS);

  socket.addEventListener("open", () => {
    for (const bytes of waiting.splice(0)) socket.send(bytes);
  });
  let hasBegun = false;
  socket.addEventListener("message", ({ data }: MessageEvent<unknown>) => {
    if (isOver) return;
    if (!hasBegun) {
      hasBegun = true;
      clearTimeout(start);
      onVerdict(true);
    }
    const frames = new FrameReader();
    const [arrival, another] = data instanceof ArrayBuffer ? frames.push(new Uint8Array(data)) : [];
    if (arrival === undefined || another !== undefined || !frames.isAtBoundary) {
      end(localEnd("internal", "a WebSocket message is not one frame"));
    } else if ("end" in arrival) end(arrival.end);
    else sink(arrival);
  });
  socket.addEventListener("close", ({ code }) => {
    // Proxies use these close codes too. The deployment sends at least one frame before it closes.
    const serverCode = hasBegun ? CODES[code - CLOSE_CODE_BASE] : undefined;
    if (!isOver && !hasBegun) onVerdict(false);
    if (serverCode === undefined) end(localEnd("unavailable", `the connection was lost (close code ${code})`));
    else end({ ...localEnd(serverCode, "the stream was closed without words"), isFromServer: true });
  });
  return {
    pull: () => undefined,
    send(message) {
      const bytes = frame(message);
      if (socket.readyState === WebSocket.OPEN) socket.send(bytes);
      else if (socket.readyState === WebSocket.CONNECTING) waiting.push(bytes);
    },
    close,
  };
}
