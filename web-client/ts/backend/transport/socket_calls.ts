/**
 * Sends unary calls over an endpoint's open WebSocket, because an idle HTTP connection is closed after a few minutes
 * and a new one costs two round trips (docs/decisions/0012). The server's side of the limits is in
 * `crates/grpc-web/src/websocket_call_budget.rs`.
 */
import { type HeaderFields, GRPC_WEB, ROUTER_INSTANCE, splitHeadFrame, prependHeadFrame } from "./frames.js";
import type { Bytes } from "../../rules/util/bytes.js";
import {
  afterHttpResponse,
  doubt,
  type Instant,
  loginFromGreeting,
  mayCarryCalls,
  type SocketLogin,
} from "./rules/socket_login.js";

/** Matches the RPCs that may be sent over the socket. All are safe to retry over HTTP. */
const SOCKET_RPCS = /(PublishService\/Publish|RegistryService\/(Lookup|Checkpoint))$/;
const RUNNING_MAX = 8;
const CALL_BYTES_MAX = 128 * 1024;
/**
 * How long to wait for a response on the socket before falling back to HTTP. A socket can be dead without having
 * closed.
 */
const RESPONSE_TIMEOUT_MS = 5_000;
/**
 * How long to wait after the last call before replacing a socket that no longer accepts calls. The replacement is
 * deferred because it interrupts delivery.
 */
const REPLACE_AFTER_MS = 10_000;
/** The numeric code of the gRPC status UNAVAILABLE. */
const UNAVAILABLE = "14";
/** The numeric codes of UNAUTHENTICATED and PERMISSION_DENIED, with which the server rejects a login. */
const LOGIN_REJECTIONS = ["16", "7"];
/** The header in which the greeting and each authenticated HTTP call's response name the app's user. */
const LOGIN = "conclave-login";

const now = (): Instant => ({ wallMs: Date.now(), monotonicMs: performance.now() });

/**
 * A complete response received over the WebSocket. It is not a `Response`, which would needlessly wrap the bytes in a
 * stream.
 */
export interface SocketResponse {
  readonly status: 200;
  readonly headers: Headers;
  readonly pieces: readonly Uint8Array[];
}

/** Multiplexes unary calls over one WebSocket. */
export class SocketCalls {
  /**
   * The Router instance reported in the server's first message (the *greeting*). It identifies the backend's current
   * message ordering, and changes when the backend is restored.
   */
  routerInstance: string | undefined;
  readonly #send: (message: Bytes) => void;
  /** Ends the socket's stream, so that its reader opens a new socket. */
  readonly #replace: () => void;
  /**
   * The callbacks that complete the calls in flight, keyed by call id. An aborted call stays here until its response
   * arrives, because the server still counts it against its limit.
   */
  readonly #running = new Map<string, (response?: SocketResponse) => void>();
  /**
   * Whether the socket can carry calls.
   *
   * - `off`: the server has not offered to accept calls, or the socket is closed.
   * - `open`: the socket accepts calls.
   * - `spent`: the server asked the client to stop, or a response timed out, so calls use HTTP until the socket is
   *   replaced.
   */
  #state: "off" | "open" | "spent" = "off";
  #login: SocketLogin = { kind: "none" };
  #lastId = 0;
  #replacement: ReturnType<typeof setTimeout> | undefined;

  constructor(send: (message: Bytes) => void, replace: () => void) {
    this.#send = send;
    this.#replace = replace;
  }

  /**
   * Sends a unary call over the socket. Resolves with `undefined` if the call must be made over HTTP instead, in which
   * case the server may already have executed it.
   */
  async call(path: string, fields: HeaderFields, body: Uint8Array): Promise<SocketResponse | undefined> {
    if (this.#state === "spent") this.#scheduleReplacement();
    if (this.#state !== "open" || this.#running.size === RUNNING_MAX || !SOCKET_RPCS.test(path)) return undefined;
    if (!mayCarryCalls(this.#login, now())) return undefined;
    const id = String((this.#lastId += 1));
    const message = prependHeadFrame({ id, path, ...fields }, body);
    if (message.length > CALL_BYTES_MAX) return undefined;
    return new Promise((resolve) => {
      const finish = (response?: SocketResponse) => {
        clearTimeout(timer);
        this.#running.delete(id);
        resolve(response);
      };
      const timer = setTimeout(() => {
        this.#scheduleReplacement();
        finish();
      }, RESPONSE_TIMEOUT_MS);
      this.#running.set(id, finish);
      this.#send(message);
    });
  }

  /** Awaits the response to an HTTP call that has just been sent, and confirms or doubts the socket's login by it. */
  async observe(sent: Promise<Response>): Promise<Response> {
    const sentAt = now();
    const response = await sent;
    this.#login = afterHttpResponse(this.#login, response.headers.get(LOGIN), sentAt, now());
    return response;
  }

  /** If the socket was opened with a login, makes calls use HTTP until a new one has confirmed it. */
  doubtLogin(): void {
    this.#login = doubt(this.#login, now());
  }

  /**
   * Handles an incoming WebSocket message if it is the server's greeting or the response to a call. Returns `false` for
   * any other message.
   */
  receive(message: Bytes): boolean {
    const [headers, body] = splitHeadFrame(message) ?? [];
    if (headers === undefined || body === undefined) return false;
    const id = headers.get("id");
    const mustStop = headers.get("calls") === "stop";
    if (id === null) {
      this.routerInstance = headers.get(ROUTER_INSTANCE) ?? undefined;
      this.#state = mustStop ? "off" : "open";
      this.#login = loginFromGreeting(headers.get(LOGIN), now());
      return true;
    }
    if (mustStop) this.#scheduleReplacement();
    headers.set("content-type", GRPC_WEB);
    // Retry over HTTP if the cause may be specific to this socket, which may have run out of subrequests, or have a
    // cookie that has been renewed since the handshake.
    const status = headers.get("grpc-status") ?? "";
    const needsHttp = status === UNAVAILABLE || (this.#login.kind !== "none" && LOGIN_REJECTIONS.includes(status));
    this.#running.get(id)?.(needsHttp ? undefined : { status: 200, headers, pieces: [body] });
    return true;
  }

  /** Stops accepting calls, and makes those still in flight fall back to HTTP. */
  close(): void {
    this.#state = "off";
    clearTimeout(this.#replacement);
    for (const finish of this.#running.values()) finish();
  }

  #scheduleReplacement(): void {
    this.#state = "spent";
    clearTimeout(this.#replacement);
    this.#replacement = setTimeout(this.#replace, REPLACE_AFTER_MS);
  }
}
