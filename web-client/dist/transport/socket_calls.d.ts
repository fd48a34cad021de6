/**
 * Sends unary calls on an endpoint's open WebSocket (docs/decisions/0033). An idle HTTP connection is closed after a few
 * minutes, and a new one costs two trips. `crates/grpc-web/src/socket_calls.rs` has the server's side of the limits.
 */
import { type Fields, type UnsharedBytes } from "./frames.js";
/** The calls of one socket. */
export declare class SocketCalls {
  #private;
  /** The Router instance of the socket's stream, once the server has greeted. */
  routerInstance: string | undefined;
  constructor(send: (message: UnsharedBytes) => void, replace: () => void);
  /** Sends a framed message. Resolves with `undefined` if the call must be made over HTTP; it may have run already. */
  call(path: string, fields: Fields, body: Uint8Array): Promise<Response | undefined>;
  /** Takes the server's greeting or an answer. Returns `false` for any other message. */
  receive(message: UnsharedBytes): boolean;
  /** Moves the unanswered calls to HTTP. */
  close(): void;
}
