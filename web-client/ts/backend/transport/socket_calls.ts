/**
 * An idle HTTP connection is closed after a few minutes, and a new one costs two round trips. So this sends unary calls on an
 * endpoint's open WebSocket (docs/decisions/0012). `crates/grpc-web/src/socket_calls.rs` has the server's side of the limits.
 */
import { type Fields, GRPC_WEB, ROUTER_INSTANCE, splitHead, withHead } from "./frames.js";
import type { Bytes } from "../../rules/util/bytes.js";

/** The RPCs that may use the socket. Both are safe to repeat over HTTP. */
const CARRIED = /(PublishService\/Publish|RegistryService\/Lookup)$/;
const RUNNING_MAX = 8;
const CALL_BYTES_MAX = 128 * 1024;
/** A socket may be dead without having closed. After this long without an answer, its calls move to HTTP. */
const ANSWER_MS = 5_000;
/** A socket that takes no more calls is replaced after this long without a call. Replacing it interrupts delivery. */
const REPLACE_AFTER_MS = 10_000;
/** The number of the gRPC status UNAVAILABLE. */
const UNAVAILABLE = "14";

/** An answer that arrived whole. A `Response` would put its bytes into a stream, only to have them read out again. */
export interface SocketAnswer {
  readonly status: 200;
  readonly headers: Headers;
  readonly pieces: readonly Uint8Array[];
}

/** The calls of one socket. */
export class SocketCalls {
  /** The id of the backend's order of messages, which a restore changes. The server names it in its first message, the *greeting*. */
  routerInstance: string | undefined;
  readonly #send: (message: Bytes) => void;
  /** Ends the socket's stream, so that its reader opens a new socket. */
  readonly #replace: () => void;
  /** An aborted call stays here until its answer, because the server still counts it. */
  readonly #running = new Map<string, (answer?: SocketAnswer) => void>();
  /**
   * `off`: the server has not offered calls, or the socket is closed. `open`: it takes calls. `spent`: the server said stop or an answer
   * was late, so calls use HTTP until the socket is replaced.
   */
  #state: "off" | "open" | "spent" = "off";
  #lastId = 0;
  #replacement: ReturnType<typeof setTimeout> | undefined;

  constructor(send: (message: Bytes) => void, replace: () => void) {
    this.#send = send;
    this.#replace = replace;
  }

  /** Sends a framed message. Resolves with `undefined` if the call must be made over HTTP; it may have run already. */
  async call(path: string, fields: Fields, body: Uint8Array): Promise<SocketAnswer | undefined> {
    if (this.#state === "spent") this.#retire();
    if (this.#state !== "open" || this.#running.size === RUNNING_MAX || !CARRIED.test(path)) return undefined;
    const id = String((this.#lastId += 1));
    const message = withHead({ id, path, ...fields }, body);
    if (message.length > CALL_BYTES_MAX) return undefined;
    return new Promise((resolve) => {
      const finish = (answer?: SocketAnswer) => {
        clearTimeout(timer);
        this.#running.delete(id);
        resolve(answer);
      };
      const timer = setTimeout(() => {
        this.#retire();
        finish();
      }, ANSWER_MS);
      this.#running.set(id, finish);
      this.#send(message);
    });
  }

  /** Takes the server's greeting or an answer. Returns `false` for any other message. */
  receive(message: Bytes): boolean {
    const [headers, body] = splitHead(message) ?? [];
    if (headers === undefined || body === undefined) return false;
    const id = headers.get("id");
    const mustStop = headers.get("calls") === "stop";
    if (id === null) {
      this.routerInstance = headers.get(ROUTER_INSTANCE) ?? undefined;
      this.#state = mustStop ? "off" : "open";
      return true;
    }
    if (mustStop) this.#retire();
    headers.set("content-type", GRPC_WEB);
    // The fault may be this socket's alone, such as a lack of subrequests.
    this.#running.get(id)?.(
      headers.get("grpc-status") === UNAVAILABLE ? undefined : { status: 200, headers, pieces: [body] },
    );
    return true;
  }

  /** Moves the unanswered calls to HTTP. */
  close(): void {
    this.#state = "off";
    clearTimeout(this.#replacement);
    for (const finish of this.#running.values()) finish();
  }

  #retire(): void {
    this.#state = "spent";
    clearTimeout(this.#replacement);
    this.#replacement = setTimeout(this.#replace, REPLACE_AFTER_MS);
  }
}
