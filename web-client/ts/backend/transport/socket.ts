/**
 * Runs a stream over a WebSocket, because `fetch` cannot stream in both directions in a browser (docs/decisions/0012).
 * Every WebSocket message is one binary frame, and the server's last message is a trailer frame. Start at
 * `openSocketTransport`.
 *
 * A caller's token and proof travel in a *head frame*, a first message that holds headers, and never in the handshake,
 * whose URL and subprotocols end up in logs. The server replies with its own head frame, called the *greeting*. Such a
 * socket can also carry unary calls; see `socket_calls.ts`.
 */
import { isArrayBuffer } from "../../rules/util/type_guards.js";
import { type CallerIdentity, identityHeaders } from "./credential.js";
import { type ResponseItem, encodeFrame, FrameReader, prependHeadFrame } from "./frames.js";
import { SocketCalls } from "./socket_calls.js";
import { type GrpcStatusCode, CODES, formatStatus, type CallStatus, localStatus } from "./status.js";
import { type StreamTransport, REOPEN } from "./stream.js";

/** The timeout for a WebSocket to open and deliver its first frame. */
const START_MS = 10_000;
/** The offset added to a gRPC status code to form a WebSocket close code. */
const CLOSE_CODE_BASE = 4000;
/** The subprotocol for a socket that starts with a head frame and can also carry unary calls. */
const CALLS_SUBPROTOCOL = "conclave.calls";
/**
 * The subprotocols that a socket with a head frame offers. `CALLS_SUBPROTOCOL` comes first, because some proxies tell
 * the client that the first one was selected regardless of the server's choice. The server selects the other in order
 * to report an error, such as a disallowed origin, without reading the head frame.
 */
export const SUBPROTOCOLS = [CALLS_SUBPROTOCOL, "grpc-web"];
/** The largest message that may be sent on a `CALLS_SUBPROTOCOL` socket before the server has admitted the caller. */
const EARLY_BYTES_MAX = 16 * 1024;

/**
 * The gRPC status codes that prove that a WebSocket works when they arrive in its first frame, because they describe a
 * problem with the caller or the deployment. Any other code in the first frame may be the fault of a proxy.
 */
const NON_PROXY_CODES: readonly GrpcStatusCode[] = [
  "unauthenticated",
  "permission-denied",
  "resource-exhausted",
  "unavailable",
];

const connect = (url: string, protocols: string[]) => new WebSocket(url.replace(/^http/, "ws"), protocols);

/**
 * Returns whether this runtime has a working `WebSocket`. Under a test runner with jsdom, Node's `WebSocket` creates
 * its events from jsdom's global `Event` class, and then rejects them with an uncatchable exception.
 */
export function hasWebSockets(): boolean {
  if (typeof WebSocket !== "function") return false;
  const { process } = globalThis as {
    process?: { getBuiltinModule?(name: "node:perf_hooks"): { performance: Partial<EventTarget> } };
  };
  try {
    // Test whether Node accepts the global `Event` class. Any of Node's built-in event targets will do.
    process?.getBuiltinModule?.("node:perf_hooks").performance.dispatchEvent?.(new Event("conclave"));
    return true;
  } catch {
    // Expected: a TypeError if `Event` is not Node's class. An Electron window also has Node, but uses the browser's
    // native `WebSocket`, which works.
    return String(WebSocket).includes("[native code]");
  }
}

/**
 * Starts connecting a WebSocket before the token and the agent's proof are known, to save time. Returns a function that
 * hands over the socket once, if it is still usable. An unclaimed socket is closed after `START_MS`, or when the signal
 * aborts.
 */
export function preconnectSocket(url: string, signal: AbortSignal): () => WebSocket | undefined {
  let socket: WebSocket | undefined;
  try {
    socket = connect(url, SUBPROTOCOLS);
  } catch {
    // Expected: a SecurityError, which is reported later when the stream itself tries to connect.
  }
  const take = () => {
    const taken = socket;
    socket = undefined;
    clearTimeout(timer);
    const isUsable =
      taken?.readyState === WebSocket.CONNECTING ||
      (taken?.readyState === WebSocket.OPEN && taken.protocol === CALLS_SUBPROTOCOL);
    if (isUsable) return taken;
    taken?.close();
    return undefined;
  };
  const drop = () => take()?.close();
  const timer = setTimeout(drop, START_MS);
  signal.addEventListener("abort", drop);
  return take;
}

type SocketPhase =
  /** The handshake is not complete yet, so outgoing messages are queued. */
  | "connecting"
  /** The handshake is complete, but possibly only with a proxy, because the deployment has not sent anything yet. */
  | "open"
  /** The deployment has sent a valid frame. */
  | "working"
  | "closed";

/**
 * Opens a stream over a WebSocket at `url`. Calls `onConnectResult` with `true` if the first frame shows that the
 * socket works. On any other outcome, calls it with `false` and ends the stream with a client-side status, never one
 * attributed to the deployment. `early` is a socket from {@link preconnectSocket} to use instead of a new one.
 */
export function openSocketTransport(
  url: string,
  caller: CallerIdentity,
  sink: (item: ResponseItem) => void,
  onConnectResult: (isConnected: boolean) => void,
  early?: WebSocket,
): StreamTransport {
  const hasHeadFrame = (early ?? caller.token ?? caller.proof) !== undefined;
  let socket: WebSocket;
  try {
    socket = early ?? connect(url, hasHeadFrame ? SUBPROTOCOLS : []);
  } catch (cause) {
    // The page's security policy or the mixed-content rules may forbid the WebSocket.
    queueMicrotask(() => {
      onConnectResult(false);
      sink({ end: localStatus("unavailable", "failed to create a WebSocket", cause) });
    });
    return { pull: () => undefined, send: () => undefined, close: () => undefined };
  }
  socket.binaryType = "arraybuffer";
  const waiting: Uint8Array<ArrayBuffer>[] = [];
  let phase: SocketPhase = "connecting";
  const close = () => {
    phase = "closed";
    clearTimeout(start);
    calls.close();
    socket.close();
  };
  const end = (end: CallStatus) => {
    if (phase === "closed") return;
    close();
    sink({ end });
  };
  const calls = new SocketCalls(
    (message) => socket.send(message),
    () => end(REOPEN),
  );
  const start = setTimeout(() => {
    onConnectResult(false);
    end(localStatus("unavailable", "the WebSocket did not open in time"));
  }, START_MS);

  const flush = () => {
    const maySendEarly = !hasHeadFrame || waiting.every(({ length }) => length <= EARLY_BYTES_MAX);
    if (phase === "working" || (phase === "open" && maySendEarly))
      for (const bytes of waiting.splice(0)) socket.send(bytes);
  };
  const onOpen = () => {
    if (phase !== "connecting") return;
    phase = "open";
    // Without the promise to follow `rules/socket_login.ts`, a socket with a login could carry no calls.
    if (hasHeadFrame) socket.send(prependHeadFrame({ ...identityHeaders(caller), calls: "confirm-login" }));
    flush();
  };
  if (early !== undefined && early.readyState === WebSocket.OPEN) onOpen();
  else socket.addEventListener("open", onOpen);
  socket.addEventListener("message", ({ data }: MessageEvent<unknown>) => {
    if (phase === "closed") return;
    const bytes = isArrayBuffer(data) ? new Uint8Array(data) : new Uint8Array();
    const item = hasHeadFrame && calls.receive(bytes) ? undefined : parseSingleFrame(bytes);
    if (phase !== "working") {
      const problem = item && validateFirstFrame(item, hasHeadFrame, socket.protocol);
      if (problem !== undefined) {
        onConnectResult(false);
        return end(problem);
      }
      phase = "working";
      clearTimeout(start);
      flush();
      onConnectResult(true);
    }
    if (item === undefined) return;
    if ("end" in item) end(item.end);
    else sink(item);
  });
  socket.addEventListener("close", ({ code }) => {
    // Trust the close code only after a frame has arrived: proxies use the same codes, and the deployment always sends
    // at least one frame before closing with one of them.
    const serverCode = phase === "working" ? CODES[code - CLOSE_CODE_BASE] : undefined;
    if (phase === "connecting" || phase === "open") onConnectResult(false);
    if (serverCode === undefined) end(localStatus("unavailable", `the connection was lost (close code ${code})`));
    else end({ ...localStatus(serverCode, "the stream was closed without an error message"), isFromServer: true });
  });
  return {
    calls,
    pull: () => undefined,
    send(message) {
      if (phase === "closed") return;
      waiting.push(encodeFrame(message));
      flush();
    },
    close,
  };
}

function parseSingleFrame(bytes: Uint8Array): ResponseItem {
  const frames = new FrameReader();
  const [item, another] = frames.push(bytes);
  const isOne = item !== undefined && another === undefined && frames.isAtBoundary;
  return isOne ? item : { end: localStatus("internal", "expected exactly one frame per WebSocket message") };
}

/**
 * Checks the first frame received on a WebSocket. Returns the status to fail the stream with, or `undefined` if the
 * frame shows that the socket works. Not called if that frame is the server's greeting (a frame of headers).
 */
function validateFirstFrame(item: ResponseItem, hasHeadFrame: boolean, protocol: string): CallStatus | undefined {
  const headFrameIgnored = localStatus("internal", "the server did not select the WebSocket subprotocol");
  if ("message" in item) return hasHeadFrame ? headFrameIgnored : undefined;
  const { end } = item;
  if (!end.isFromServer) return end;
  // A server that has not read the head frame has not rejected the credential in it.
  if (end.code === "unauthenticated" && hasHeadFrame && protocol !== CALLS_SUBPROTOCOL) return headFrameIgnored;
  return NON_PROXY_CODES.includes(end.code)
    ? undefined
    : localStatus("unavailable", `the WebSocket failed (${formatStatus(end)})`);
}
