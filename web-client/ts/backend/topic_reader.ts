/**
 * Follows a changing set of topics without gaps or duplicates, even though connections break and some networks block
 * WebSockets or all streams. It tries a WebSocket first, then a streaming HTTP response, and finally polling
 * (docs/decisions/0015).
 *
 * `Subscription` and the endpoint's `Feed` are both built on it. Start at `#run`.
 */
import { sleep } from "../time/timer.js";
import type { Connection } from "./transport/connection.js";
import { limitDelayOf } from "./transport/details.js";
import { delayAfter, isRefusal, LONGEST_DELAY_MS } from "./transport/retry.js";
import { type End, unexpectedEnd } from "./transport/status.js";
import { whenAborted } from "../rules/util/abort.js";
import type { Attempt } from "./attempt.js";
import type { Interest, Registration } from "./interest.js";
import { Poller } from "./polling.js";
import { canStream, readStream, usableStreams } from "./streaming.js";
import type { Limits, StoredEnvelope } from "./types.js";

/**
 * The number of consecutive WebSockets that may connect and then fail without acknowledging any client message before
 * WebSockets are avoided.
 */
const MUTE_SOCKETS_MAX = 2;

/**
 * A newly received envelope, with the `Registration` (per-topic subscription state) that its topic had when it arrived.
 */
export interface Received {
  readonly stored: StoredEnvelope;
  readonly registration: Registration;
}

/**
 * The callbacks through which a {@link TopicReader} delivers envelopes and reports its progress. If `prepare` or
 * `verify` throws, the attempt fails.
 */
export interface Consumer {
  /** Called before each attempt, even if there are no topics. Returns the deployment's limits. */
  prepare(signal: AbortSignal): Limits | Promise<Limits>;
  /**
   * Called after the deployment has responded and before its envelopes are accepted. It may call `restart` to discard
   * them. `routerInstance`, if the stream reported it, identifies the backend's current message ordering, and changes
   * when the backend is restored.
   */
  verify?(signal: AbortSignal, routerInstance: string | undefined): Promise<void>;
  /** Called when an attempt has reached the deployment. */
  connected?(): void;
  /** Applies backpressure: resolves when the consumer can accept more envelopes. */
  room?(): Promise<void>;
  /**
   * Called with the new envelopes from one response message, whose size is `bytes`. The list is empty if only the
   * catch-up targets have changed.
   */
  receive(envelopes: readonly Received[], bytes: number): void;
  /** Called after a failed attempt, with the number of consecutive failures and the delay until the next attempt. */
  retrying(end: End, failures: number, delayMs: number): void;
  /** Called when the deployment has rejected the subscription and the reader has stopped. */
  refused(end: End): void;
}

/** The progress made by one attempt to read the topics. */
interface Progress {
  connectedAt: number | undefined;
  hasNewEnvelopes: boolean;
  /**
   * Whether the deployment has responded to a client message, which proves that the socket works in both directions.
   */
  wasAnswered: boolean;
}

/**
 * Reads the topics in an {@link Interest}, reconnecting as needed, until the signal aborts or the deployment rejects
 * the subscription.
 */
export class TopicReader {
  readonly #connection: Connection;
  readonly #interest: Interest;
  readonly #consumer: Consumer;
  #abortAttempt = new AbortController();
  #attempt: Attempt | undefined;
  #shouldPoll = false;
  /** The number of consecutive WebSockets that connected but failed without acknowledging any client message. */
  #muteSockets = 0;

  constructor(connection: Connection, interest: Interest, consumer: Consumer, signal: AbortSignal) {
    this.#connection = connection;
    this.#interest = interest;
    this.#consumer = consumer;
    signal.addEventListener("abort", () => this.#abortAttempt.abort());
    void this.#run(signal);
  }

  /**
   * Applies topic changes to the current attempt. Call it after adding topics to or removing topics from the
   * `Interest`.
   */
  topicsChanged(): void {
    this.#attempt?.onChange?.();
  }

  /** Aborts the current attempt and starts another immediately. */
  restart(): void {
    this.#abortAttempt.abort();
  }

  async #run(signal: AbortSignal): Promise<void> {
    let failures = 0;
    // Counts attempts that connect but fail soon afterwards. These must back off too, because a server may accept every
    // stream and end it immediately.
    let briefAttempts = 0;
    while (!signal.aborted) {
      const progress: Progress = { connectedAt: undefined, hasNewEnvelopes: false, wasAnswered: false };
      const pause = this.#connection.nextPause();
      const end = await this.#attemptOnce(progress);
      const { connectedAt, hasNewEnvelopes } = progress;
      if (hasNewEnvelopes || Date.now() - (connectedAt ?? Infinity) >= LONGEST_DELAY_MS) failures = briefAttempts = 0;
      if (end === undefined || signal.aborted) continue;
      // A token that was accepted at connection time may have expired since, so retry. The next attempt either renews
      // the token or is rejected.
      const hasExpired = connectedAt !== undefined && end.code === "unauthenticated";
      if (isRefusal(end) && !hasExpired) return this.#consumer.refused(end);
      failures = connectedAt === undefined ? failures + 1 : (briefAttempts += 1);
      const limitMs = limitDelayOf(end) ?? 0;
      await pause(delayAfter(failures), signal, (pauseMs) => this.#consumer.retrying(end, failures, pauseMs + limitMs));
      if (limitMs > 0) await sleep(limitMs, signal);
    }
  }

  /**
   * Runs one attempt. Returns the status that it failed with, or `undefined` if the next attempt should start
   * immediately.
   */
  async #attemptOnce(progress: Progress): Promise<End | undefined> {
    const abort = (this.#abortAttempt = new AbortController());
    try {
      const limits = await this.#consumer.prepare(abort.signal);
      abort.signal.throwIfAborted();
      this.#attempt = this.#newAttempt(limits, abort, progress);
      await this.#read(this.#attempt, progress);
      return undefined;
    } catch (thrown) {
      if (abort.signal.aborted) return undefined;
      return unexpectedEnd(thrown);
    } finally {
      this.#attempt = undefined;
      abort.abort();
    }
  }

  /**
   * Reads the topics using the best transport still available. If that transport fails to connect, the next attempt
   * uses a different one.
   */
  async #read(attempt: Attempt, progress: Progress): Promise<void> {
    if (this.#interest.size === 0) {
      attempt.onChange = attempt.restart;
      await whenAborted(attempt.signal);
      return;
    }
    const [kind, fallback] = this.#shouldPoll ? [] : usableStreams(attempt);
    this.#shouldPoll = kind === undefined;
    try {
      await (kind === undefined ? new Poller(attempt).run() : readStream(attempt, kind));
    } catch (thrown) {
      const { isFromServer, code } = unexpectedEnd(thrown);
      if (attempt.signal.aborted || (isFromServer && code !== "internal" && code !== "deadline-exceeded")) throw thrown;
      if (progress.connectedAt === undefined) {
        // Fall back to polling once the last kind of stream has failed. If polling fails too, the deployment is
        // unreachable, so start again with streams.
        this.#shouldPoll = kind !== undefined && fallback === undefined;
      } else if (kind === "socket" && !progress.wasAnswered && (this.#muteSockets += 1) >= MUTE_SOCKETS_MAX) {
        this.#connection.avoidSockets();
      }
      throw thrown;
    }
  }

  /**
   * Switches from polling back to streaming if a stream can be opened. Called once polling has reached the deployment,
   * because streams may have failed only because the deployment was down.
   */
  async #stopPollingIfPossible(attempt: Attempt): Promise<void> {
    if (!(await canStream(attempt)) || attempt.signal.aborted) return;
    this.#shouldPoll = false;
    attempt.restart();
  }

  #newAttempt(limits: Limits, abort: AbortController, progress: Progress): Attempt {
    const { signal } = abort;
    const attempt: Attempt = {
      connection: this.#connection,
      interest: this.#interest,
      limits,
      signal,
      restart: () => abort.abort(),
      answered: () => {
        progress.wasAnswered = true;
        this.#muteSockets = 0;
      },
      room: () => this.#consumer.room?.(),
      confirm: async (routerInstance) => {
        await this.#consumer.verify?.(signal, routerInstance);
        signal.throwIfAborted();
        if (progress.connectedAt !== undefined) return;
        progress.connectedAt = Date.now();
        this.#consumer.connected?.();
        if (this.#shouldPoll) void this.#stopPollingIfPossible(attempt);
      },
      deliver: (envelopes, bytes) => {
        signal.throwIfAborted();
        const received = envelopes.flatMap((stored) => {
          const registration = this.#interest.take(stored.meta.topic, stored.meta.sequenceId);
          return registration === undefined ? [] : { stored, registration };
        });
        progress.hasNewEnvelopes ||= received.length > 0;
        this.#consumer.receive(received, bytes);
      },
    };
    return attempt;
  }
}
