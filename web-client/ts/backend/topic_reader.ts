/**
 * Follows a changing set of topics without gaps or duplicates, even though connections break and some networks block
 * WebSockets or all streams. It tries a WebSocket first, then a streaming HTTP response, and finally polling
 * (docs/decisions/0015).
 *
 * `Subscription` and the endpoint's `TopicFeed` are both built on it. Start at `#run`.
 */
import { sleep } from "../time/timer.js";
import type { Connection } from "./transport/connection.js";
import { rateLimitDelayMs } from "./transport/status_details.js";
import { backoffDelayMs, isPermanentRejection, LONGEST_DELAY_MS } from "./transport/retry.js";
import { type CallStatus, statusFromThrown } from "./transport/status.js";
import { whenAborted } from "../rules/util/abort.js";
import type { ReadAttempt } from "./read_attempt.js";
import type { SubscribedTopics, TopicRegistration } from "./subscribed_topics.js";
import { Poller } from "./polling.js";
import { canStream, readStream, usableStreams } from "./streaming.js";
import type { Limits, StoredEnvelope } from "./types.js";

/**
 * The number of consecutive WebSockets that may connect and then fail without acknowledging any client message before
 * WebSockets are avoided.
 */
const SILENT_SOCKETS_MAX = 2;

/**
 * A newly received envelope, with the `TopicRegistration` (per-topic subscription state) that its topic had when it
 * arrived.
 */
export interface ReceivedEnvelope {
  readonly stored: StoredEnvelope;
  readonly registration: TopicRegistration;
}

/**
 * The callbacks through which a {@link TopicReader} delivers envelopes and reports its progress. If `prepareAttempt` or
 * `verifyDeployment` throws, the attempt fails.
 */
export interface EnvelopeConsumer {
  /** Called before each attempt, even if there are no topics. Returns the deployment's limits. */
  prepareAttempt(signal: AbortSignal): Limits | Promise<Limits>;
  /**
   * Called after the deployment has responded and before its envelopes are accepted. It may call `restart` to discard
   * them. `routerInstance`, if the stream reported it, identifies the backend's current message ordering, and changes
   * when the backend is restored.
   */
  verifyDeployment?(signal: AbortSignal, routerInstance: string | undefined): Promise<void>;
  /** Called when an attempt has reached the deployment. */
  onConnected?(): void;
  /** Applies backpressure: resolves when the consumer can accept more envelopes. */
  waitForCapacity?(): Promise<void>;
  /**
   * Called with the new envelopes from one response message, whose size is `bytes`. The list is empty if only the
   * catch-up targets have changed.
   */
  receive(envelopes: readonly ReceivedEnvelope[], bytes: number): void;
  /** Called after a failed attempt, with the number of consecutive failures and the delay until the next attempt. */
  onRetry(status: CallStatus, failures: number, delayMs: number): void;
  /** Called when the deployment has rejected the subscription and the reader has stopped. */
  onRejected(status: CallStatus): void;
}

/** The progress made by one attempt to read the topics. */
interface AttemptProgress {
  connectedAt: number | undefined;
  hasNewEnvelopes: boolean;
  /**
   * Whether the deployment has responded to a client message, which proves that the socket works in both directions.
   */
  hasResponse: boolean;
}

/**
 * Reads the topics in a {@link SubscribedTopics}, reconnecting as needed, until the signal aborts or the deployment
 * rejects the subscription.
 */
export class TopicReader {
  readonly #connection: Connection;
  readonly #subscribedTopics: SubscribedTopics;
  readonly #consumer: EnvelopeConsumer;
  #abortAttempt = new AbortController();
  #attempt: ReadAttempt | undefined;
  #shouldPoll = false;
  /** The number of consecutive WebSockets that connected but failed without acknowledging any client message. */
  #silentSockets = 0;

  constructor(
    connection: Connection,
    subscribedTopics: SubscribedTopics,
    consumer: EnvelopeConsumer,
    signal: AbortSignal,
  ) {
    this.#connection = connection;
    this.#subscribedTopics = subscribedTopics;
    this.#consumer = consumer;
    signal.addEventListener("abort", () => this.#abortAttempt.abort());
    void this.#run(signal);
  }

  /**
   * Applies topic changes to the current attempt. Call it after adding topics to or removing topics from the
   * `SubscribedTopics`.
   */
  onTopicsChanged(): void {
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
      const progress: AttemptProgress = { connectedAt: undefined, hasNewEnvelopes: false, hasResponse: false };
      const pause = this.#connection.createRetryDelay();
      const status = await this.#attemptOnce(progress);
      const { connectedAt, hasNewEnvelopes } = progress;
      if (hasNewEnvelopes || Date.now() - (connectedAt ?? Infinity) >= LONGEST_DELAY_MS) failures = briefAttempts = 0;
      if (status === undefined || signal.aborted) continue;
      // A token that was accepted at connection time may have expired since, so retry. The next attempt either renews
      // the token or is rejected.
      const hasExpired = connectedAt !== undefined && status.code === "unauthenticated";
      if (isPermanentRejection(status) && !hasExpired) return this.#consumer.onRejected(status);
      failures = connectedAt === undefined ? failures + 1 : (briefAttempts += 1);
      const limitMs = rateLimitDelayMs(status) ?? 0;
      await pause(backoffDelayMs(failures), signal, (pauseMs) =>
        this.#consumer.onRetry(status, failures, pauseMs + limitMs),
      );
      if (limitMs > 0) await sleep(limitMs, signal);
    }
  }

  /**
   * Runs one attempt. Returns the status that it failed with, or `undefined` if the next attempt should start
   * immediately.
   */
  async #attemptOnce(progress: AttemptProgress): Promise<CallStatus | undefined> {
    const abort = (this.#abortAttempt = new AbortController());
    try {
      const limits = await this.#consumer.prepareAttempt(abort.signal);
      abort.signal.throwIfAborted();
      this.#attempt = this.#newAttempt(limits, abort, progress);
      await this.#read(this.#attempt, progress);
      return undefined;
    } catch (thrown) {
      if (abort.signal.aborted) return undefined;
      return statusFromThrown(thrown);
    } finally {
      this.#attempt = undefined;
      abort.abort();
    }
  }

  /**
   * Reads the topics using the best transport still available. If that transport fails to connect, the next attempt
   * uses a different one.
   */
  async #read(attempt: ReadAttempt, progress: AttemptProgress): Promise<void> {
    if (this.#subscribedTopics.size === 0) {
      attempt.onChange = attempt.restart;
      await whenAborted(attempt.signal);
      return;
    }
    const [kind, fallback] = this.#shouldPoll ? [] : usableStreams(attempt);
    this.#shouldPoll = kind === undefined;
    try {
      await (kind === undefined ? new Poller(attempt).run() : readStream(attempt, kind));
    } catch (thrown) {
      const { isFromServer, code } = statusFromThrown(thrown);
      if (attempt.signal.aborted || (isFromServer && code !== "internal" && code !== "deadline-exceeded")) throw thrown;
      if (progress.connectedAt === undefined) {
        // Fall back to polling once the last kind of stream has failed. If polling fails too, the deployment is
        // unreachable, so start again with streams.
        this.#shouldPoll = kind !== undefined && fallback === undefined;
      } else if (kind === "socket" && !progress.hasResponse && (this.#silentSockets += 1) >= SILENT_SOCKETS_MAX) {
        this.#connection.avoidSockets();
      }
      throw thrown;
    }
  }

  /**
   * Switches from polling back to streaming if a stream can be opened. Called once polling has reached the deployment,
   * because streams may have failed only because the deployment was down.
   */
  async #stopPollingIfPossible(attempt: ReadAttempt): Promise<void> {
    if (!(await canStream(attempt)) || attempt.signal.aborted) return;
    this.#shouldPoll = false;
    attempt.restart();
  }

  #newAttempt(limits: Limits, abort: AbortController, progress: AttemptProgress): ReadAttempt {
    const { signal } = abort;
    const attempt: ReadAttempt = {
      connection: this.#connection,
      subscribedTopics: this.#subscribedTopics,
      limits,
      signal,
      restart: () => abort.abort(),
      onResponse: () => {
        progress.hasResponse = true;
        this.#silentSockets = 0;
      },
      waitForCapacity: () => this.#consumer.waitForCapacity?.(),
      confirmConnected: async (routerInstance) => {
        await this.#consumer.verifyDeployment?.(signal, routerInstance);
        signal.throwIfAborted();
        if (progress.connectedAt !== undefined) return;
        progress.connectedAt = Date.now();
        this.#consumer.onConnected?.();
        if (this.#shouldPoll) void this.#stopPollingIfPossible(attempt);
      },
      deliver: (envelopes, bytes) => {
        signal.throwIfAborted();
        const received = envelopes.flatMap((stored) => {
          const registration = this.#subscribedTopics.advance(stored.meta.topic, stored.meta.sequenceId);
          return registration === undefined ? [] : { stored, registration };
        });
        progress.hasNewEnvelopes ||= received.length > 0;
        this.#consumer.receive(received, bytes);
      },
    };
    return attempt;
  }
}
