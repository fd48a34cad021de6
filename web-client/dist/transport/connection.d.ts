import type { ProofSource } from "./agent_proof.js";
import { type Credential } from "./credential.js";
import { type HttpOptions, type HttpSettings } from "./http_options.js";
import { Counters } from "./statistics.js";
import { Stream } from "./stream.js";
/** The property under which an object exposes its shareable connection. */
export declare const CONNECTION: unique symbol;
/** How to make a unary call. */
export interface CallOptions {
  readonly timeoutMs?: number;
  /** The only Router instance that may run the call. */
  readonly expectedRouterInstance?: string | undefined;
  /** Sends no credential and no proof (CONF-029). */
  readonly isPublic?: boolean;
  /** Called before each wait for a limit. */
  readonly onLimit?: (category: string, delayMs: number) => void;
  readonly signal?: AbortSignal | undefined;
}
/** The answer to a unary call. */
export interface Answer {
  readonly message: Uint8Array;
  /** The Router instance that answered, where the response names it. */
  readonly routerInstance: string | undefined;
}
/** Waits at most `delayMs` before a retry, or until the signal aborts. First it tells `onStart` how long it will wait. */
export type Pause = (delayMs: number, signal?: AbortSignal, onStart?: (lengthMs: number) => void) => Promise<void>;
/** A logical connection. It keeps nothing open while there are no calls or streams. */
export declare class Connection {
  #private;
  /** The deployment's base address, without a trailing slash. */
  readonly url: string;
  /** @throws TypeError that names the wrong option. */
  constructor(url: string, credential?: Credential, http?: HttpOptions);
  /** The deployment's time minus the local time. Only a view {@link forAgent} learns it. */
  get clockOffsetMs(): number;
  /** Returns a view of this connection whose calls and streams carry one agent's proof. It shares everything else. */
  forAgent(proofs: ProofSource): Connection;
  /** How this connection sends HTTP requests. */
  get http(): HttpSettings;
  /** How often each RPC was called. */
  get counters(): Counters;
  /**
   * Calls a unary RPC. Retries once with a new token or proof if either is refused. At a rate limit, waits as long as the
   * deployment says and retries.
   *
   * @throws {@link CallFailure}, or the signal's reason.
   */
  unary(path: string, message: Uint8Array, options?: CallOptions): Promise<Answer>;
  /** Opens a stream whose request is one message. */
  open(path: string, message: Uint8Array): Stream;
  /** Opens a stream in both directions, over a WebSocket. */
  openDuplex(path: string): Stream;
  /** Starts the handshake for the next {@link openDuplex}, which must have the same path. The signal gives it up. */
  prepareDuplex(path: string, signal: AbortSignal): void;
  /** Whether to try a WebSocket: they are not blocked, and none has just failed. */
  get canDuplex(): boolean;
  /** Whether WebSockets are known to be unusable. One failure is no proof, because the network may be down. */
  get isDuplexBlocked(): boolean;
  /** Uses no WebSockets for a while. Call it when they open, but do not work. */
  avoidSockets(): void;
  /**
   * Call this before an attempt. It returns the pause before the next one, which {@link reconnectNow} ends. That holds
   * during the attempt too: it may still fail because of the old network.
   *
   * A browser can fire `online` before its network works. So the back-off then begins again: no pause is longer than the
   * time since then.
   */
  nextPause(): Pause;
  /**
   * Runs all waiting retries now and checks that every open stream is alive. Call it when the network may have changed
   * or the computer may have slept. It runs automatically when the browser goes online.
   */
  reconnectNow(): void;
}
