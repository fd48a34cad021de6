import { type Caller } from "./credential.js";
import { type Arrival } from "./frames.js";
import { type Carrier } from "./stream.js";
/**
 * Whether this runtime has a WebSocket that works. Under a test runner with jsdom, Node's WebSocket makes its events from jsdom's
 * global class, and then refuses them with an exception that nobody can catch.
 */
export declare function hasWebSockets(): boolean;
/**
 * Connects before the caller is known. Returns a function that hands the socket over once, if it is still usable. A
 * socket that nobody takes is closed after a while, or when the signal aborts.
 */
export declare function connectEarly(url: string, signal: AbortSignal): () => WebSocket | undefined;
/**
 * Opens a WebSocket at `url`. Calls `onVerdict` with true if the first frame shows that both sides understand each other, and
 * with false after anything else. Such a failure never counts as the deployment's answer. `early` is a socket from {@link connectEarly}.
 */
export declare function carryBySocket(
  url: string,
  { token, proof }: Caller,
  sink: (arrival: Arrival) => void,
  onVerdict: (gotThrough: boolean) => void,
  early?: WebSocket,
): Carrier;
