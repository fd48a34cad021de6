/**
 * `fetch` cannot stream in both directions in a browser, so this runs a stream over a WebSocket (docs/decisions/0012). Every message is one
 * binary frame, and the server's last message is a trailer frame. Start at `carryBySocket`.
 *
 * An endpoint's socket also carries unary calls; see `socket_calls.ts`. Each side then begins with a *head frame*, which holds headers. The
 * client's has the token and the agent's proof, and the server's is called the *greeting*.
 */
import { toBase64url } from "../../rules/util/base64url.js";
import { isArrayBuffer } from "../../rules/util/kinds.js";
import { type CallerIdentity, identityHeaders } from "./credential.js";
import { type ResponseItem, frame, FrameReader, withHead } from "./frames.js";
import { SocketCalls } from "./socket_calls.js";
import { type Code, CODES, describe, type End, localEnd } from "./status.js";
import { type Carrier, REOPEN } from "./stream.js";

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
 * The subprotocol of a socket that starts with a head frame. The deployment prefers it. It is offered first, because some proxies
 * tell the client that the first was chosen, whatever the server said.
 */
const CALLS_SUBPROTOCOL = "conclave.calls";
/** On such a socket, a longer message must wait until the server has admitted the caller. */
const EARLY_BYTES_MAX = 16 * 1024;

/** The statuses that are about the caller or the deployment. Any other status at the start may be the fault of the way there. */
const UNDERSTOOD: readonly Code[] = ["unauthenticated", "permission-denied", "resource-exhausted", "unavailable"];

const connect = (url: string, protocols: string[]) => new WebSocket(url.replace(/^http/, "ws"), protocols);

/**
 * Whether this runtime has a WebSocket that works. Under a test runner with jsdom, Node's WebSocket makes its events from jsdom's
 * global class, and then refuses them with an exception that nobody can catch.
 */
export function hasWebSockets(): boolean {
  if (typeof WebSocket !== "function") return false;
  const { process } = globalThis as {
    process?: { getBuiltinModule?(name: "node:perf_hooks"): { performance: Partial<EventTarget> } };
  };
  try {
    // Any target of Node's own will do.
    process?.getBuiltinModule?.("node:perf_hooks").performance.dispatchEvent?.(new Event("conclave"));
    return true;
  } catch {
    // Expected: a TypeError, if `Event` is not Node's. A window of Electron has Node too, but the browser's WebSocket.
    return String(WebSocket).includes("[native code]");
  }
}

/**
 * Connects before the token and the proof are known, to save time. Returns a function that returns the socket once, if it is still
 * usable. A socket that nobody takes is closed after a while, or when the signal aborts.
 */
export function connectEarly(url: string, signal: AbortSignal): () => WebSocket | undefined {
  let socket: WebSocket | undefined;
  try {
    socket = connect(url, [CALLS_SUBPROTOCOL, SUBPROTOCOL]);
  } catch {
    // Expected: a SecurityError, which the stream's own attempt reports.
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

type Phase =
  /** The handshake is not complete. Messages wait. */
  | "connecting"
  /** The handshake is complete, but a proxy may have made it: the deployment has sent nothing yet. */
  | "open"
  /** The deployment has sent a valid frame. */
  | "working"
  | "closed";

/**
 * Opens a WebSocket at `url`. Calls `onVerdict` with true if the first frame shows that both sides understand each other, and
 * with false after anything else. Such a failure never counts as the deployment's answer. `early` is a socket from {@link connectEarly}.
 */
export function carryBySocket(
  url: string,
  { token, proof }: CallerIdentity,
  sink: (arrival: ResponseItem) => void,
  onVerdict: (gotThrough: boolean) => void,
  early?: WebSocket,
): Carrier {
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
      onVerdict(false);
      sink({ end: localEnd("unavailable", "there can be no WebSocket here", cause) });
    });
    return { pull: () => undefined, send: () => undefined, close: () => undefined };
  }
  socket.binaryType = "arraybuffer";
  const waiting: Uint8Array<ArrayBuffer>[] = [];
  let phase: Phase = "connecting";
  const close = () => {
    phase = "closed";
    clearTimeout(start);
    calls.close();
    socket.close();
  };
  const end = (end: End) => {
    if (phase === "closed") return;
    close();
    sink({ end });
  };
  const calls = new SocketCalls(
    (message) => socket.send(message),
    () => end(REOPEN),
  );
  const start = setTimeout(() => {
    onVerdict(false);
    end(localEnd("unavailable", "the WebSocket did not open in time"));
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
    if (socket.protocol === CALLS_SUBPROTOCOL) socket.send(withHead(identityHeaders({ token, proof })));
    // This deployment needs the proof in the handshake.
    else if (early !== undefined) return end(REOPEN);
    flush();
  };
  if (early !== undefined && early.readyState === WebSocket.OPEN) onOpen();
  else socket.addEventListener("open", onOpen);
  socket.addEventListener("message", ({ data }: MessageEvent<unknown>) => {
    if (phase === "closed") return;
    const bytes = isArrayBuffer(data) ? new Uint8Array(data) : new Uint8Array();
    const carriesCalls = socket.protocol === CALLS_SUBPROTOCOL;
    const arrival = carriesCalls && calls.receive(bytes) ? undefined : singleFrame(bytes);
    if (phase !== "working") {
      const problem = arrival && problemAtStart(arrival, carriesCalls);
      if (problem !== undefined) {
        onVerdict(false);
        return end(problem);
      }
      phase = "working";
      clearTimeout(start);
      flush();
      onVerdict(true);
    }
    if (arrival === undefined) return;
    if ("end" in arrival) end(arrival.end);
    else sink(arrival);
  });
  socket.addEventListener("close", ({ code }) => {
    // Proxies use these close codes too. The deployment sends at least one frame before it closes.
    const serverCode = phase === "working" ? CODES[code - CLOSE_CODE_BASE] : undefined;
    if (phase === "connecting" || phase === "open") onVerdict(false);
    if (serverCode === undefined) end(localEnd("unavailable", `the connection was lost (close code ${code})`));
    else end({ ...localEnd(serverCode, "the stream was closed without words"), isFromServer: true });
  });
  return {
    calls,
    pull: () => undefined,
    send(message) {
      if (phase === "closed") return;
      waiting.push(frame(message));
      flush();
    },
    close,
  };
}

function singleFrame(bytes: Uint8Array): ResponseItem {
  const frames = new FrameReader();
  const [arrival, another] = frames.push(bytes);
  const isOne = arrival !== undefined && another === undefined && frames.isAtBoundary;
  return isOne ? arrival : { end: localEnd("internal", "a WebSocket message is not one frame") };
}

/** Judges a socket's first frame, if that is not a greeting. Returns `undefined` if the socket works. */
function problemAtStart(arrival: ResponseItem, expectsGreeting: boolean): End | undefined {
  if ("message" in arrival)
    return expectsGreeting ? localEnd("internal", "the server did not choose the WebSocket's subprotocol") : undefined;
  const { end } = arrival;
  if (!end.isFromServer) return end;
  return UNDERSTOOD.includes(end.code) ? undefined : localEnd("unavailable", `the WebSocket failed (${describe(end)})`);
}
