/**
 * Every call to a deployment needs a credential and a timeout, must wait at rate limits, and must recover when the network changes.
 * `Connection` joins the parts that do that for unary calls and streams, and treats messages as bytes. Start at `unary` and `openDuplex`.
 *
 * A `Backend` and several endpoints can share one connection. Each endpoint uses a *clone* of it, which adds its log and its agent's
 * *proof*: a signed token that says which agent calls.
 */
import { Log } from "../../rules/log/log.js";
import { abortable } from "../../rules/util/abort.js";
import type { Bytes } from "../../rules/util/bytes.js";
import { sleep } from "../../time/timer.js";
import type { ProofSource } from "./agent_proof.js";
import { CallCredentials } from "./call_credentials.js";
import { cleartextProblem } from "./cleartext.js";
import { type CallerIdentity, type Credential, CredentialSource } from "./credential.js";
import { limitCategoryOf, limitDelayOf } from "./details.js";
import { frame } from "./frames.js";
import { type HttpOptions, type HttpSettings, parseHttpOptions } from "./http_options.js";
import { HttpSender } from "./http_sender.js";
import { LimitBackoff, type Waiter } from "./limit_backoff.js";
import { NetworkWatch, type Pause } from "./network_watch.js";
import { credentialCodeOf } from "./retry.js";
import { connectEarly, hasWebSockets } from "./socket.js";
import { SocketHealth } from "./socket_health.js";
import { Counters } from "./statistics.js";
import { CallFailure } from "./status.js";
import type { Stream } from "./stream.js";
import { type ConnectionParts, StreamOpener } from "./stream_opener.js";
import { type Answer, sendUnary } from "./unary.js";

/** The default timeout of a unary call. */
const UNARY_TIMEOUT_MS = 15_000;

/** The property under which an object exposes its shareable connection. */
export const CONNECTION: unique symbol = Symbol("connection");

/** How to make a unary call. */
export interface UnaryOptions {
  readonly timeoutMs?: number;
  /** The call may run only in this *Router instance*: the id of the backend's order of messages, which a restore changes. */
  readonly expectedRouterInstance?: string | undefined;
  /** Sends no credential and no proof (CONF-029). */
  readonly isPublic?: boolean;
  /** Called before each wait for a limit. */
  readonly onLimit?: (category: string, delayMs: number) => void;
  readonly signal?: AbortSignal | undefined;
}

/** A logical connection. It keeps nothing open while there are no calls or streams. */
export class Connection {
  /** The deployment's base address, without a trailing slash. */
  readonly url: string;
  readonly #http: HttpSettings;
  /** The same for all clones. */
  #shared: ConnectionParts & { readonly streams: StreamOpener };
  #log = new Log({});
  #proofs: ProofSource | undefined;
  /** The latest stream over a WebSocket. An agent's calls travel on it. */
  #duplex: Stream | undefined;
  /** Returns, once, the WebSocket that `prepareDuplex` has begun to connect. */
  #takeEarlySocket: (() => WebSocket | undefined) | undefined;

  /** @throws TypeError that names the wrong option. */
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
      counters: new Counters(),
      network: new NetworkWatch(),
      health: new SocketHealth(),
    };
    this.#shared = { ...parts, streams: new StreamOpener(url, parts) };
  }

  /** The deployment's time minus the local time. Only a clone {@link forAgent} learns it. */
  get clockOffsetMs(): number {
    return this.#proofs?.offsetMs ?? 0;
  }

  /** Returns a clone of this connection whose calls and streams carry one agent's proof. It shares everything else. */
  forAgent(proofs: ProofSource): Connection {
    const clone = this.withLog(this.#log);
    clone.#proofs = proofs;
    return clone;
  }

  /** Returns a clone of this connection that logs each failed call. Its calls carry no proof. */
  withLog(log: Log): Connection {
    const clone = new Connection(this.url, undefined, this.#http);
    clone.#shared = this.#shared;
    clone.#log = log;
    return clone;
  }

  /** It writes nothing, unless this is a clone {@link withLog}. */
  get log(): Log {
    return this.#log;
  }

  /** Says that the caller is a person, who can sign out or be replaced at any moment. This holds for all clones. */
  treatAsLogin(): void {
    this.#shared.credential.treatAsLogin();
  }

  /** How this connection sends HTTP requests. */
  get http(): HttpSettings {
    return this.#http;
  }

  /** How often each RPC was called. */
  get counters(): Counters {
    return this.#shared.counters;
  }

  /**
   * Calls a unary RPC. Retries once with a new token or proof if either is refused. At a rate limit, waits as long as the
   * deployment says and retries.
   *
   * @throws {@link CallFailure}, or the signal's reason.
   */
  async unary(path: string, message: Uint8Array, options: UnaryOptions = {}): Promise<Answer> {
    // Copy into a frame before any `await`: the bytes may be in wasm memory, which can move.
    const body = frame(message);
    const backoff = new LimitBackoff();
    for (;;) {
      options.signal?.throwIfAborted();
      try {
        return await (options.isPublic === true
          ? this.#attempt(path, body, {}, options)
          : this.#attemptAsCaller(path, body, options));
      } catch (thrown) {
        if (!(thrown instanceof CallFailure)) throw thrown;
        this.#log.debug("network call failed", { rpc: path.split("/").at(-1), reason: thrown.message });
        // An open stream must not go on receiving for a user who has left.
        if (this.#shared.credential.isLogin && credentialCodeOf(thrown.end) !== undefined)
          this.#shared.streams.checkAll();
        const delayMs = limitDelayOf(thrown.end);
        if (delayMs === undefined) throw thrown;
        const waitMs = backoff.next(delayMs, this.#waiter);
        if (waitMs === undefined) throw thrown;
        options.onLimit?.(limitCategoryOf(thrown.end), delayMs);
        // `reconnectNow` must not end this wait: a new network does not lift a rate limit.
        await sleep(waitMs, options.signal);
      }
    }
  }

  /** Opens a stream whose request is one message. */
  open(path: string, message: Uint8Array): Stream {
    return this.#shared.streams.overBody(path, frame(message), this.#proofs, this.#log);
  }

  /** Opens a stream in both directions, over a WebSocket. */
  openDuplex(path: string): Stream {
    this.#duplex = this.#shared.streams.overSocket(path, this.#proofs, () => this.#takeEarlySocket?.());
    return this.#duplex;
  }

  /** Starts the handshake for the next {@link openDuplex}, which must have the same path. The signal gives it up. */
  prepareDuplex(path: string, signal: AbortSignal): void {
    if (this.canDuplex) this.#takeEarlySocket = connectEarly(this.url + path, signal);
  }

  /** Whether to try a WebSocket: they are not blocked, and none has just failed. */
  get canDuplex(): boolean {
    return !this.#shared.health.isSuspect && !this.isDuplexBlocked;
  }

  /** Whether WebSockets are known to be unusable. One failure is no proof, because the network may be down. */
  get isDuplexBlocked(): boolean {
    // A WebSocket would bypass the caller's headers and `fetch`.
    if (this.#http.headers !== undefined || this.#http.fetch !== undefined) return true;
    return !hasWebSockets() || this.#shared.health.isBlocked(Date.now());
  }

  /** Uses no WebSockets for a while. Call it when they open, but do not work. */
  avoidSockets(): void {
    this.#shared.streams.avoidSockets(this.#log);
  }

  /** Call this before an attempt. It returns the pause before the next one, which {@link reconnectNow} ends. */
  nextPause(): Pause {
    return this.#shared.network.nextPause();
  }

  /**
   * Runs all waiting retries now and checks that every open stream is alive. Call it when the network may have changed
   * or the computer may have slept. It runs automatically when the browser goes online.
   */
  reconnectNow(): void {
    this.#shared.network.changed();
  }

  get #waiter(): Waiter {
    if (this.#proofs === undefined) return "app";
    return this.#proofs.sign === undefined ? "joining" : "running";
  }

  async #attemptAsCaller(path: string, body: Bytes, options: UnaryOptions): Promise<Answer> {
    const credentials = new CallCredentials(this.#shared.credential, this.#proofs);
    for (;;) {
      const caller = await abortable(credentials.next(), options.signal);
      try {
        const answer = await this.#attempt(path, body, caller, options);
        this.#shared.credential.accepted();
        return answer;
      } catch (thrown) {
        if (!(thrown instanceof CallFailure)) throw thrown;
        const decision = credentials.failed(thrown, caller);
        if (decision !== "retry") throw decision;
      }
    }
  }

  #attempt(
    path: string,
    body: Bytes,
    caller: CallerIdentity,
    { timeoutMs = UNARY_TIMEOUT_MS, expectedRouterInstance, signal }: UnaryOptions,
  ): Promise<Answer> {
    this.counters.count(path);
    const options = {
      ...caller,
      http: this.#shared.sender,
      socket: this.#duplex?.calls,
      onTime: this.#proofs?.timeTaker(),
      timeoutMs,
      expectedRouterInstance,
    };
    return sendUnary(path, body, options, signal);
  }
}
