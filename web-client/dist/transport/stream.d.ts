import type { ProofSource } from "./agent_proof.js";
import type { Caller, CredentialSource } from "./credential.js";
import type { Arrival } from "./frames.js";
import type { SocketCalls } from "./socket_calls.js";
/** How long a stream may be silent until the server has announced its keepalive interval. */
export declare const SILENCE_DEFAULT_MS = 30000;
/** The end of a stream that has not failed: its reader should open another at once. */
export declare const REOPEN: import("./status.js").End;
/** A stream's transport: a WebSocket or a response body. */
export interface Carrier {
  readonly calls?: SocketCalls;
  /** Signals that the reader is waiting for a message. */
  pull(): void;
  send(message: Uint8Array): void;
  close(): void;
}
/** Starts a transport. It passes each arrival to `sink`, until the stream ends or is closed. */
export type Carry = (caller: Caller, sink: (arrival: Arrival) => void) => Carrier;
/** An open stream with one reader. */
export declare class Stream {
  #private;
  constructor(credential: CredentialSource, proofs: ProofSource | undefined, carry: Carry, onClosed: () => void);
  /** The unary calls that share the stream's WebSocket. */
  get calls(): SocketCalls | undefined;
  /** Returns the next message; after the end, always the final status. Concurrent calls get the same result. */
  next(): Promise<Arrival>;
  /** Sends a message on a bidirectional stream. Queues it if the stream has not started yet. */
  send(message: Uint8Array): void;
  /**
   * Sets the timeout: the stream fails after `silenceMs` without a message. `probe` is a message that the server
   * answers immediately.
   */
  expect(silenceMs: number, probe?: Uint8Array): void;
  /** Sends the probe and fails the stream unless it answers soon. Without a probe, reopens the stream. */
  check(): void;
  /** The reader has read the probe's answer. No other message proves anything: it may have arrived before the network broke. */
  probeAnswered(): void;
  /** Ends the stream with `REOPEN`, so that its reader opens another. */
  reopen(): void;
  /** Ends the stream with the status `cancelled`. */
  close(): void;
}
