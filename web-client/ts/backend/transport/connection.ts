/**
 * `Connection` combines what every unary call and stream to a deployment needs: credentials, timeouts, waiting out rate
 * limits, and recovery after a network change. It treats messages as opaque bytes. Start at `unary` and `openDuplex`.
 *
 * A `Backend` and several endpoints can share one connection. Each endpoint uses a *clone*, which adds the endpoint's
 * log and its agent's *proof*: a signed token that identifies the calling agent.
 */
import { Log } from "../../rules/log/log.js";
import { abortable } from "../../rules/util/abort.js";
import type { Bytes } from "../../rules/util/bytes.js";
import { sleep } from "../../time/timer.js";
import type { AgentProofSource } from "./agent_proof.js";
import { CallCredentials } from "./call_credentials.js";
import { cleartextProblem } from "./cleartext.js";
import { type CallerIdentity, type Credential, CredentialSource } from "./credential.js";
import { rateLimitCategory, rateLimitDelayMs } from "./status_details.js";
import { encodeFrame } from "./frames.js";
import { type HttpOptions, type HttpSettings, parseHttpOptions } from "./http_options.js";
import { HttpSender } from "./http_sender.js";
import { RateLimitBackoff, type CallerKind } from "./rate_limit_backoff.js";
import { NetworkWatcher, type RetryDelay } from "./network_watch.js";
import { credentialErrorCode } from "./retry.js";
import { preconnectSocket, hasWebSockets } from "./socket.js";
import { SocketHealth } from "./socket_health.js";
import { RpcCounters } from "./statistics.js";
import { CallFailure } from "./status.js";
import type { Stream } from "./stream.js";
import { type StreamDependencies, StreamOpener } from "./stream_opener.js";
import { type UnaryResponse, sendUnary } from "./unary.js";

/** The default timeout of a unary call. */
const UNARY_TIMEOUT_MS = 15_000;

/** The property under which an object exposes its shareable connection. */
export const CONNECTION: unique symbol = Symbol("connection");

/** Options for a unary call. */
export interface UnaryOptions {
  readonly timeoutMs?: number;
  /**
   * The Router instance that the backend must be in for the call to run. A Router instance identifies the backend's
   * current message ordering, and changes when the backend is restored.
   */
  readonly expectedRouterInstance?: string | undefined;
  /** Whether to send the call anonymously, without a credential or agent proof (CONF-029). */
  readonly isPublic?: boolean;
  /**
   * Called before each wait for a rate limit, with the limit's category and the delay that the deployment requested.
   */
  readonly onLimit?: (category: string, delayMs: number) => void;
  readonly signal?: AbortSignal | undefined;
}

/** A logical connection to a deployment. It holds no network connection open while there are no calls or streams. */
export class Connection {
  /** The deployment's base URL, without a trailing slash. */
  readonly url: string;
  readonly #http: HttpSettings;
  /** The state shared by this connection and all its clones. */
  #shared: StreamDependencies & { readonly streams: StreamOpener };
  #log = new Log({});
  #proofs: AgentProofSource | undefined;
  #guard: (() => Promise<void> | undefined) | undefined;
  /** The most recently opened WebSocket stream, whose socket can also carry the agent's unary calls. */
  #duplex: Stream | undefined;
  /** Takes the WebSocket that `prepareDuplex` started connecting. It returns the socket only once. */
  #takeEarlySocket: (() => WebSocket | undefined) | undefined;

  /**
   * Creates a connection without making any request.
   *
   * @throws TypeError that identifies the invalid option.
   */
  constructor(url: string, credential?: Credential, http: HttpOptions = {}) {
    this.#http = parseHttpOptions(http);
    if (credential !== undefined && this.#http.headers?.["authorization"] !== undefined) {
      throw new TypeError("`credential` is sent as the authorization header: leave that header out of `headers`");
    }
    const problem = (credential ?? this.#http.headers) !== undefined && cleartextProblem(new URL(url));
    if (problem) throw new TypeError(`\`url\` ${problem}`);
    this.url = url;
    const parts = {
      credential: new CredentialSource(credential),
      sender: new HttpSender(url, this.#http),
      counters: new RpcCounters(),
      network: new NetworkWatcher(),
      health: new SocketHealth(),
    };
    this.#shared = { ...parts, streams: new StreamOpener(url, parts) };
  }

  /**
   * The deployment's time minus the local time. Only a clone created by {@link forAgent} measures it; otherwise it
   * is 0.
   */
  get clockOffsetMs(): number {
    return this.#proofs?.offsetMs ?? 0;
  }

  /** Returns a clone of this connection whose calls and streams carry one agent's proof. It shares everything else. */
  forAgent(proofs: AgentProofSource): Connection {
    const clone = this.withLog(this.#log);
    clone.#proofs = proofs;
    return clone;
  }

  /** Returns a clone of this connection that logs each failed call. Its calls carry no proof. */
  withLog(log: Log): Connection {
    const clone = new Connection(this.url, undefined, this.#http);
    clone.#shared = this.#shared;
    clone.#log = log;
    clone.#guard = this.#guard;
    return clone;
  }

  /**
   * Returns a clone of this connection that waits for `guard` before every attempt of a unary call, and fails the call
   * if it rejects. Further clones keep the guard.
   */
  withGuard(guard: () => Promise<void> | undefined): Connection {
    const clone = this.withLog(this.#log);
    clone.#guard = guard;
    return clone;
  }

  /** The connection's log, which discards everything unless it was set with {@link withLog}. */
  get log(): Log {
    return this.#log;
  }

  /**
   * Marks the credential as a user's login, which can end or switch to another user at any moment, so tokens are no
   * longer cached. Applies to all clones.
   */
  treatCredentialAsLogin(): void {
    this.#shared.credential.treatCredentialAsLogin();
  }

  /** Makes the agent's calls use HTTP until one has confirmed the WebSocket's login again. */
  doubtLogin(): void {
    this.#duplex?.calls?.doubtLogin();
  }

  /** The settings that this connection uses for HTTP requests. */
  get http(): HttpSettings {
    return this.#http;
  }

  /** The number of calls made to each RPC. */
  get counters(): RpcCounters {
    return this.#shared.counters;
  }

  /**
   * Calls a unary RPC. If the token or the agent's proof is rejected, retries once with a new one. If the call is rate
   * limited, waits for the delay that the deployment requests and retries.
   *
   * @throws {@link CallFailure}, or the signal's reason.
   */
  async unary(path: string, message: Uint8Array, options: UnaryOptions = {}): Promise<UnaryResponse> {
    // Copy into a frame before any `await`: the bytes may be in wasm memory, which can move.
    const body = encodeFrame(message);
    const backoff = new RateLimitBackoff();
    for (;;) {
      options.signal?.throwIfAborted();
      try {
        return await (options.isPublic === true
          ? this.#attempt(path, body, {}, options)
          : this.#attemptWithCredentials(path, body, options));
      } catch (thrown) {
        if (!(thrown instanceof CallFailure)) throw thrown;
        this.#log.debug("network call failed", { rpc: path.split("/").at(-1), reason: thrown.message });
        if (this.#shared.credential.isLogin && credentialErrorCode(thrown.status) !== undefined)
          this.#shared.streams.onLoginRejected(path);
        const delayMs = rateLimitDelayMs(thrown.status);
        if (delayMs === undefined) throw thrown;
        const waitMs = backoff.nextDelayMs(delayMs, this.#callerKind);
        if (waitMs === undefined) throw thrown;
        options.onLimit?.(rateLimitCategory(thrown.status), delayMs);
        // Use a plain sleep, which `reconnectNow` cannot cut short, because a network change does not lift a rate
        // limit.
        await sleep(waitMs, options.signal);
      }
    }
  }

  /** Opens a server stream over an HTTP response body, with `message` as its only request message. */
  openServerStream(path: string, message: Uint8Array): Stream {
    return this.#shared.streams.openOverHttp(path, encodeFrame(message), this.#proofs, this.#log);
  }

  /** Opens a bidirectional stream over a WebSocket. */
  openDuplex(path: string): Stream {
    this.#duplex = this.#shared.streams.openOverSocket(path, this.#proofs, () => this.#takeEarlySocket?.());
    return this.#duplex;
  }

  /**
   * Starts the WebSocket handshake ahead of the next {@link openDuplex} call, which must use the same path. Aborting
   * the signal closes the socket if it has not been used yet.
   */
  prepareDuplex(path: string, signal: AbortSignal): void {
    if (this.canUseDuplex) this.#takeEarlySocket = preconnectSocket(this.url + path, signal);
  }

  /** Whether a WebSocket is worth trying: WebSockets are not known to be blocked, and none has just failed. */
  get canUseDuplex(): boolean {
    return !this.#shared.health.isSuspect && !this.isDuplexBlocked;
  }

  /**
   * Whether WebSockets are known to be unusable. A single failure is not conclusive, because the network may just be
   * down.
   */
  get isDuplexBlocked(): boolean {
    // A WebSocket would bypass the caller's headers and `fetch`.
    if (this.#http.headers !== undefined || this.#http.fetch !== undefined) return true;
    return !hasWebSockets() || this.#shared.health.isBlocked(Date.now());
  }

  /** Stops using WebSockets for a while. Call it when they open but do not work. */
  avoidSockets(): void {
    this.#shared.streams.avoidSockets(this.#log);
  }

  /**
   * Returns a function that waits before a retry, and that {@link reconnectNow} cuts short. Call it before starting the
   * attempt that may need retrying.
   */
  createRetryDelay(): RetryDelay {
    return this.#shared.network.createRetryDelay();
  }

  /**
   * Runs all pending retries immediately and checks that every open stream is still alive. Call it when the network may
   * have changed or the computer may have slept. It runs automatically when the browser comes online.
   */
  reconnectNow(): void {
    this.#shared.network.notifyChange();
  }

  get #callerKind(): CallerKind {
    if (this.#proofs === undefined) return "app";
    return this.#proofs.sign === undefined ? "joining" : "running";
  }

  async #attemptWithCredentials(path: string, body: Bytes, options: UnaryOptions): Promise<UnaryResponse> {
    const credentials = new CallCredentials(this.#shared.credential, this.#proofs);
    for (;;) {
      const caller = await abortable(credentials.nextCallerIdentity(), options.signal);
      try {
        const response = await this.#attempt(path, body, caller, options);
        this.#shared.credential.markAccepted();
        this.#shared.streams.onCallSucceeded(path);
        return response;
      } catch (thrown) {
        if (!(thrown instanceof CallFailure)) throw thrown;
        const decision = credentials.onFailure(thrown, caller);
        if (decision !== "retry") throw decision;
      }
    }
  }

  async #attempt(
    path: string,
    body: Bytes,
    caller: CallerIdentity,
    { timeoutMs = UNARY_TIMEOUT_MS, expectedRouterInstance, signal }: UnaryOptions,
  ): Promise<UnaryResponse> {
    const allowed = this.#guard?.();
    if (allowed !== undefined) await allowed;
    this.counters.count(path);
    const options = {
      ...caller,
      http: this.#shared.sender,
      socket: this.#proofs === undefined ? undefined : this.#duplex?.calls,
      onTime: this.#proofs?.startOffsetMeasurement(),
      timeoutMs,
      expectedRouterInstance,
    };
    return sendUnary(path, body, options, signal);
  }
}
