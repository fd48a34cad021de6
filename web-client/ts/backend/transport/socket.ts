/**
 * Runs a stream over a WebSocket, because `fetch` cannot stream in both directions in a browser (docs/decisions/0012).
 * Every WebSocket message is one binary frame, and the server's last message is a trailer frame. Start at
 * `openSocketTransport`.
 *
 * An endpoint's socket also carries unary calls; see `socket_calls.ts`. In that case each side starts with a *head
 * frame*, which holds headers. The client's head frame contains the token and the agent's proof, and the server's is
 * called the *greeting*.
 */
import { toBase64url } from "../../rules/util/base64url.js";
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
/** The subprotocol prefix that carries the token, because a page cannot set WebSocket headers. */
const TOKEN_SUBPROTOCOL = "conclave.bearer.";
/** The subprotocol prefix that carries the agent's proof, because a page cannot set WebSocket headers. */
const PROOF_SUBPROTOCOL = "conclave.agent.";
/**
 * A neutral subprotocol for the server to select, so that it does not have to echo the one that contains the token or
 * the proof.
 */
const SUBPROTOCOL = "grpc-web";
/**
 * The subprotocol for a socket that starts with a head frame and can also carry unary calls. The deployment prefers it.
 * It is offered first, because some proxies tell the client that the first subprotocol was selected regardless of the
 * server's choice.
 */
const CALLS_SUBPROTOCOL = "conclave.calls";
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
    socket = connect(url, [CALLS_SUBPROTOCOL, SUBPROTOCOL]);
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
  { token, proof }: CallerIdentity,
  sink: (item: ResponseItem) => void,
  onConnectResult: (isConnected: boolean) => void,
  early?: WebSocket,
): StreamTransport {
  const protocols = token === undefined ? [] : [TOKEN_SUBPROTOCOL + toBase64url(new TextEncoder().encode(token))];
  if (proof !== undefined) protocols.push(PROOF_SUBPROTOCOL + proof);
  if (protocols.length > 0) protocols.unshift(SUBPROTOCOL);
  if (proof !== undefined) protocols.unshift(CALLS_SUBPROTOCOL);
  let socket: WebSocket;
  try {
    socket = early ?? connect(url, protocols);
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
    const maySendEarly =
      socket.protocol !== CALLS_SUBPROTOCOL || waiting.every(({ length }) => length <= EARLY_BYTES_MAX);
    if (phase === "working" || (phase === "open" && maySendEarly))
      for (const bytes of waiting.splice(0)) socket.send(bytes);
  };
  const onOpen = () => {
    if (phase !== "connecting") return;
    phase = "open";
    if (socket.protocol === CALLS_SUBPROTOCOL) socket.send(prependHeadFrame(identityHeaders({ token, proof })));
    // This deployment needs the proof in the handshake, which the early socket did not send, so reconnect.
    else if (early !== undefined) return end(REOPEN);
    flush();
  };
  if (early !== undefined && early.readyState === WebSocket.OPEN) onOpen();
  else socket.addEventListener("open", onOpen);
  socket.addEventListener("message", ({ data }: MessageEvent<unknown>) => {
    if (phase === "closed") return;
    const bytes = isArrayBuffer(data) ? new Uint8Array(data) : new Uint8Array();
    const carriesCalls = socket.protocol === CALLS_SUBPROTOCOL;
    const item = carriesCalls && calls.receive(bytes) ? undefined : parseSingleFrame(bytes);
    if (phase !== "working") {
      const problem = item && validateFirstFrame(item, carriesCalls);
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
function validateFirstFrame(item: ResponseItem, expectsGreeting: boolean): CallStatus | undefined {
  if ("message" in item)
    return expectsGreeting ? localStatus("internal", "the server did not select the WebSocket subprotocol") : undefined;
  const { end } = item;
  if (!end.isFromServer) return end;
  return NON_PROXY_CODES.includes(end.code)
    ? undefined
    : localStatus("unavailable", `the WebSocket failed (${formatStatus(end)})`);
}
