/**
 * Every call to a deployment needs a credential and a timeout, must wait at rate limits, and must recover when the network changes.
 * `Connection` does that for unary calls and streams, and treats messages as bytes. Start at `unary` and `openDuplex`.
 *
 * A `Backend` and several endpoints can share one connection. Each endpoint uses a *view* of it, which adds its log and its agent's
 * *proof*: a signed token that says which agent calls.
 */
import { Log } from "../../rules/log/log.js";
import { abortable, linkedController } from "../../rules/util/abort.js";
import { settlementOf } from "../../rules/util/settlement.js";
import { sleep, startTimer } from "../../time/timer.js";
import { cleartextProblem } from "./cleartext.js";
import type { ProofSource } from "./agent_proof.js";
import { type Caller, type Credential, CredentialSource } from "./credential.js";
import { isDeviceRetired, isProofRefused, limitCategoryOf, limitDelayOf } from "./details.js";
import { type Arrival, frame } from "./frames.js";
import { type HttpOptions, type HttpSettings, parseHttpOptions } from "./http_options.js";
import { HttpSender } from "./http_sender.js";
import { request, type RequestOptions } from "./response.js";
import { credentialCodeOf, delayAfter, FIRST_DELAY_MS } from "./retry.js";
import { carryBySocket, connectEarly, hasWebSockets } from "./socket.js";
import { Counters } from "./statistics.js";
import { CallFailure, localEnd, unexpectedEnd } from "./status.js";
import { type Carrier, type Carry, Stream } from "./stream.js";

/** The default timeout of a unary call. */
const UNARY_TIMEOUT_MS = 15_000;
/** How long to avoid WebSockets after one failed while a streaming response worked. */
const SOCKETS_BLOCKED_MS = 10 * 60_000;
/** How often a call waits for a rate limit before it fails. */
const LIMIT_WAITS_MAX = 10;
/** The longest delay that an endpoint waits out before it is registered. Somebody is waiting for `Endpoint.open`. */
const JOINING_DELAY_MS_MAX = 10_000;

/** The property under which an object exposes its shareable connection. */
export const CONNECTION: unique symbol = Symbol("connection");

/** How to make a unary call. */
export interface CallOptions {
  readonly timeoutMs?: number;
  /** The call may run only in this *Router instance*: the id of the backend's order of messages, which a restore changes. */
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

/** The state that a connection shares with its views for agents. */
class Shared {
  readonly credential: CredentialSource;
  readonly sender: HttpSender;
  readonly counters = new Counters();
  readonly streams = new Set<Stream>();
  /** The streams that use a response body instead of a WebSocket. */
  readonly bodies = new Set<Stream>();
  /** The waits before retries that are running. Aborting one starts its retry at once. */
  readonly pauses = new Set<AbortController>();
  /** The last call of {@link reconnect}. Each call makes a new object. */
  lastWake = { atMs: -Infinity };
  /** Whether a test WebSocket is running; see `#try`. */
  isTrying = false;
  /** The path at which a WebSocket failed. That suggests blocking only if a response body gets through. */
  suspect: string | undefined;
  socketsBlockedUntil = 0;

  constructor(credential: CredentialSource, sender: HttpSender) {
    this.credential = credential;
    this.sender = sender;
  }

  readonly reconnect = (): void => {
    this.lastWake = { atMs: Date.now() };
    for (const pause of this.pauses) pause.abort();
    for (const stream of [...this.streams]) stream.check();
  };
}

/** A logical connection. It keeps nothing open while there are no calls or streams. */
export class Connection {
  /** The deployment's base address, without a trailing slash. */
  readonly url: string;
  readonly #http: HttpSettings;
  #shared: Shared;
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
    this.#shared = new Shared(new CredentialSource(credential), new HttpSender(url, this.#http));
  }

  /** The deployment's time minus the local time. Only a view {@link forAgent} learns it. */
  get clockOffsetMs(): number {
    return this.#proofs?.offsetMs ?? 0;
  }

  /** Returns a view of this connection whose calls and streams carry one agent's proof. It shares everything else. */
  forAgent(proofs: ProofSource): Connection {
    const view = this.withLog(this.#log);
    view.#proofs = proofs;
    return view;
  }

  /** Returns a view of this connection that logs each failed call. Its calls carry no proof. */
  withLog(log: Log): Connection {
    const view = new Connection(this.url, undefined, this.#http);
    view.#shared = this.#shared;
    view.#log = log;
    return view;
  }

  /** It writes nothing, unless this is a view {@link withLog}. */
  get log(): Log {
    return this.#log;
  }

  /** Says that the caller is a person, who can sign out or be replaced at any moment. This holds for all views. */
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
  async unary(path: string, message: Uint8Array, options: CallOptions = {}): Promise<Answer> {
    // Copy into a frame before any `await`: the bytes may be in wasm memory, which can move.
    const body = frame(message);
    for (let waits = 0; ; waits += 1) {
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
          for (const stream of [...this.#shared.streams]) stream.check();
        const delayMs = limitDelayOf(thrown.end);
        if (delayMs === undefined || !this.#mayWait(delayMs, waits)) throw thrown;
        options.onLimit?.(limitCategoryOf(thrown.end), delayMs);
        // Calls that were refused together get the same delay, but there will be room for only one. The back-off spreads them.
        // `reconnectNow` must not end this wait: a new network does not lift a rate limit.
        await sleep(delayMs + delayAfter(waits + 1), options.signal);
      }
    }
  }

  /** Opens a stream whose request is one message. */
  open(path: string, message: Uint8Array): Stream {
    const body = frame(message);
    const stream = this.#opened(path, (caller, sink) => this.#carryByBody(path, body, caller, sink));
    this.#shared.bodies.add(stream);
    return stream;
  }

  /** Opens a stream in both directions, over a WebSocket. */
  openDuplex(path: string): Stream {
    const onVerdict = (gotThrough: boolean) => {
      this.#shared.suspect = gotThrough ? undefined : path;
    };
    this.#duplex = this.#opened(path, (caller, sink) =>
      carryBySocket(this.url + path, caller, sink, onVerdict, this.#takeEarlySocket?.()),
    );
    return this.#duplex;
  }

  /** Starts the handshake for the next {@link openDuplex}, which must have the same path. The signal gives it up. */
  prepareDuplex(path: string, signal: AbortSignal): void {
    if (this.canDuplex) this.#takeEarlySocket = connectEarly(this.url + path, signal);
  }

  /** Whether to try a WebSocket: they are not blocked, and none has just failed. */
  get canDuplex(): boolean {
    return this.#shared.suspect === undefined && !this.isDuplexBlocked;
  }

  /** Whether WebSockets are known to be unusable. One failure is no proof, because the network may be down. */
  get isDuplexBlocked(): boolean {
    // A WebSocket would bypass the caller's headers and `fetch`.
    if (this.#http.headers !== undefined || this.#http.fetch !== undefined) return true;
    return !hasWebSockets() || Date.now() < this.#shared.socketsBlockedUntil;
  }

  /** Uses no WebSockets for a while. Call it when they open, but do not work. */
  avoidSockets(): void {
    this.#log.info("WebSockets are blocked, so HTTP is used");
    this.#shared.socketsBlockedUntil = Date.now() + SOCKETS_BLOCKED_MS;
  }

  /**
   * Call this before an attempt. It returns the pause before the next one, which {@link reconnectNow} ends. That holds
   * during the attempt too: it may still fail because of the old network.
   *
   * A browser can fire `online` before its network works. So the back-off then begins again: no pause is longer than the
   * time since then.
   */
  nextPause(): Pause {
    const { lastWake } = this.#shared;
    return async (delayMs, signal, onStart) => {
      if (lastWake !== this.#shared.lastWake) return onStart?.(0);
      const longestMs = Math.max(FIRST_DELAY_MS, Math.abs(Date.now() - lastWake.atMs));
      const lengthMs = Math.min(delayMs, longestMs);
      // Begin first, so that a wake from inside `onStart` ends this pause too.
      const paused = this.#pause(lengthMs, signal);
      onStart?.(lengthMs);
      await paused;
    };
  }

  async #pause(delayMs: number, signal?: AbortSignal): Promise<void> {
    const pause = linkedController(signal);
    this.#shared.pauses.add(pause);
    this.#watchNetwork();
    await sleep(delayMs, pause.signal);
    pause.abort();
    this.#shared.pauses.delete(pause);
    this.#watchNetwork();
  }

  /**
   * Runs all waiting retries now and checks that every open stream is alive. Call it when the network may have changed
   * or the computer may have slept. It runs automatically when the browser goes online.
   */
  reconnectNow(): void {
    this.#shared.reconnect();
  }

  #mayWait(delayMs: number, waits: number): boolean {
    // A running endpoint would only send the same call again, so its calls wait until it closes.
    if (this.#proofs?.sign !== undefined) return true;
    return waits < LIMIT_WAITS_MAX && (this.#proofs === undefined || delayMs <= JOINING_DELAY_MS_MAX);
  }

  async #attemptAsCaller(path: string, body: Uint8Array<ArrayBuffer>, options: CallOptions): Promise<Answer> {
    const { credential } = this.#shared;
    const proofs = this.#proofs;
    let refusedToken: string | undefined;
    for (let isFirst = true; ; isFirst = false) {
      const [token, proof] = await abortable(
        Promise.all([credential.token(refusedToken), proofs?.proof()]),
        options.signal,
      );
      try {
        const answer = await this.#attempt(path, body, { token, proof }, options);
        credential.accepted();
        return answer;
      } catch (thrown) {
        if (thrown instanceof CallFailure && proofs !== undefined && isDeviceRetired(thrown.end))
          throw new CallFailure(proofs.review(thrown.end));
        // A proxy that checks the token answers HTTP 401. A new token helps there too.
        if (!(thrown instanceof CallFailure) || thrown.end.code !== "unauthenticated") throw thrown;
        if (proofs !== undefined && isProofRefused(thrown.end)) {
          const end = proofs.review(thrown.end);
          if (!isFirst) throw new CallFailure(end);
        } else if (credential.isRenewable && refusedToken === undefined) refusedToken = token ?? "";
        else throw new CallFailure(credential.review(thrown.end, proof !== undefined), thrown.routerInstance);
      }
    }
  }

  async #attempt(
    path: string,
    body: Uint8Array<ArrayBuffer>,
    caller: Caller,
    { timeoutMs = UNARY_TIMEOUT_MS, expectedRouterInstance, signal }: CallOptions,
  ): Promise<Answer> {
    this.counters.count(path);
    const abort = new AbortController();
    const stop = () => abort.abort(signal?.reason);
    let isLate = false;
    const cancelDeadline = startTimer(() => {
      isLate = true;
      abort.abort();
    }, timeoutMs);
    signal?.addEventListener("abort", stop);
    try {
      signal?.throwIfAborted();
      const options = {
        ...caller,
        http: this.#shared.sender,
        socket: this.#duplex?.calls,
        onTime: this.#proofs?.timeTaker(),
        timeoutMs,
        expectedRouterInstance,
      };
      return await unaryOf(path, body, { ...options, signal: abort.signal });
    } catch (thrown) {
      signal?.throwIfAborted();
      if (isLate) throw new CallFailure(localEnd("deadline-exceeded", `no answer within ${timeoutMs} ms`));
      throw thrown;
    } finally {
      cancelDeadline();
      signal?.removeEventListener("abort", stop);
    }
  }

  #opened(path: string, carry: Carry): Stream {
    const counted: typeof carry = (caller, sink) => {
      this.counters.count(path);
      return carry(caller, sink);
    };
    const stream: Stream = new Stream(this.#shared.credential, this.#proofs, counted, () => {
      this.#shared.streams.delete(stream);
      this.#shared.bodies.delete(stream);
      this.#watchNetwork();
    });
    this.#shared.streams.add(stream);
    this.#watchNetwork();
    return stream;
  }

  #carryByBody(path: string, body: Uint8Array<ArrayBuffer>, caller: Caller, sink: (arrival: Arrival) => void): Carrier {
    const abort = new AbortController();
    const response = request(path, body, { ...caller, http: this.#shared.sender, signal: abort.signal });
    // `pull` reports a failure, but a stream may be closed before it is read.
    void settlementOf(response);
    let isPulling = false;
    const pull = async () => {
      if (isPulling) return;
      isPulling = true;
      const arrival = await response
        .then(async ({ arrivals }) => (await arrivals.next()).value)
        .catch((thrown: unknown) => ({ end: unexpectedEnd(thrown) }));
      isPulling = false;
      if (arrival === undefined || !("message" in arrival)) this.#shared.suspect = undefined;
      else if (this.#shared.suspect !== undefined) this.#try(this.#shared.suspect, caller);
      sink(arrival ?? { end: localEnd("unavailable", "the stream has ended") });
    };
    return {
      pull: () => void pull(),
      send: () => undefined,
      close: () => abort.abort(),
    };
  }

  /**
   * Tests a WebSocket after one failed but a response body worked, because the network may just have been down. On
   * success, reopens the body streams so that they can switch. On failure, avoids WebSockets for a while.
   */
  #try(path: string, caller: Caller): void {
    if (this.#shared.isTrying) return;
    this.#shared.isTrying = true;
    this.counters.count(path);
    const trial = carryBySocket(
      this.url + path,
      caller,
      () => undefined,
      (gotThrough) => {
        this.#shared.isTrying = false;
        this.#shared.suspect = undefined;
        if (!gotThrough) return this.avoidSockets();
        trial.close();
        for (const stream of [...this.#shared.bodies]) stream.reopen();
      },
    );
  }

  /** Listens for `online` only while a stream is open or a retry is waiting. */
  #watchNetwork(): void {
    // workerd never sends the event, and a listener would keep the memory of a Durable Object that was reset.
    if (typeof globalThis.addEventListener !== "function" || "WebSocketPair" in globalThis) return;
    if (this.#shared.streams.size + this.#shared.pauses.size > 0)
      globalThis.addEventListener("online", this.#shared.reconnect);
    else globalThis.removeEventListener("online", this.#shared.reconnect);
  }
}

/** Sends a unary request and returns the response's single message. */
async function unaryOf(path: string, body: Uint8Array<ArrayBuffer>, options: RequestOptions): Promise<Answer> {
  const { routerInstance, arrivals } = await request(path, body, options);
  let messages = 0;
  let message = new Uint8Array();
  for await (const arrival of arrivals) {
    if ("message" in arrival) {
      messages += 1;
      message = arrival.message as Uint8Array<ArrayBuffer>;
      continue;
    }
    if (arrival.end.code !== "ok") throw new CallFailure(arrival.end, routerInstance);
  }
  if (messages === 1) return { message, routerInstance };
  throw new CallFailure(localEnd("internal", `a unary response of ${messages} messages`), routerInstance);
}
