/**
 * Connections break, and some networks block WebSockets or all streams, but a subscriber must get every envelope once. This follows a
 * changing set of topics with no gap and no repeat. It tries a WebSocket, then a streaming response, then polling (docs/decisions/0015).
 *
 * `Subscription` and the endpoint's `Feed` are both built on it. Start reading at `#run`.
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

/** WebSockets are given up after this many in a row began, but failed before they had answered anything. */
const MUTE_SOCKETS_MAX = 2;

/** A new envelope, and the registration of its topic when it arrived. */
export interface Received {
  readonly stored: StoredEnvelope;
  readonly registration: Registration;
}

/** The user of a {@link TopicReader}. If `prepare` or `verify` throws, the attempt has failed. */
export interface Consumer {
  /** Runs before each attempt, even with no topics. Returns the deployment's limits. */
  prepare(signal: AbortSignal): Limits | Promise<Limits>;
  /**
   * Runs after the deployment has answered and before its envelopes are accepted. It may call `restart` to discard them.
   * `routerInstance` is set if the stream has named it. It is the id of the backend's order of messages, which a restore changes.
   */
  verify?(signal: AbortSignal, routerInstance: string | undefined): Promise<void>;
  /** An attempt has reached the deployment. */
  connected?(): void;
  /** Resolves when there is room for more envelopes. */
  room?(): Promise<void>;
  /** Takes the new envelopes of a message of `bytes` bytes. There are none if only targets have changed. */
  receive(envelopes: readonly Received[], bytes: number): void;
  /** `failures` attempts in a row have failed. The next starts in `delayMs`. */
  retrying(end: End, failures: number, delayMs: number): void;
  /** The deployment rejected the subscription. The reader has stopped. */
  refused(end: End): void;
}

/** How far one attempt got. */
interface Progress {
  connectedAt: number | undefined;
  hasNewEnvelopes: boolean;
  /** Whether the deployment has answered a message of the client, so that the socket works in both directions. */
  wasAnswered: boolean;
}

/** Reads the topics of an {@link Interest} until a signal aborts or the deployment refuses. */
export class TopicReader {
  readonly #connection: Connection;
  readonly #interest: Interest;
  readonly #consumer: Consumer;
  #abortAttempt = new AbortController();
  #attempt: Attempt | undefined;
  #shouldPoll = false;
  /** How many WebSockets in a row began, but failed before they had answered anything. */
  #muteSockets = 0;

  constructor(connection: Connection, interest: Interest, consumer: Consumer, signal: AbortSignal) {
    this.#connection = connection;
    this.#interest = interest;
    this.#consumer = consumer;
    signal.addEventListener("abort", () => this.#abortAttempt.abort());
    void this.#run(signal);
  }

  /** Call this after adding topics to the interest or removing some. */
  topicsChanged(): void {
    this.#attempt?.onChange?.();
  }

  /** Drops the current attempt and starts another at once. */
  restart(): void {
    this.#abortAttempt.abort();
  }

  async #run(signal: AbortSignal): Promise<void> {
    let failures = 0;
    // A server may accept every stream and end it at once. Such attempts must back off too.
    let briefAttempts = 0;
    while (!signal.aborted) {
      const progress: Progress = { connectedAt: undefined, hasNewEnvelopes: false, wasAnswered: false };
      const pause = this.#connection.nextPause();
      const end = await this.#attemptOnce(progress);
      const { connectedAt, hasNewEnvelopes } = progress;
      if (hasNewEnvelopes || Date.now() - (connectedAt ?? Infinity) >= LONGEST_DELAY_MS) failures = briefAttempts = 0;
      if (end === undefined || signal.aborted) continue;
      // A token that was accepted may have expired since. The next attempt renews it, or is refused.
      const hasExpired = connectedAt !== undefined && end.code === "unauthenticated";
      if (isRefusal(end) && !hasExpired) return this.#consumer.refused(end);
      failures = connectedAt === undefined ? failures + 1 : (briefAttempts += 1);
      const limitMs = limitDelayOf(end) ?? 0;
      await pause(delayAfter(failures), signal, (pauseMs) => this.#consumer.retrying(end, failures, pauseMs + limitMs));
      if (limitMs > 0) await sleep(limitMs, signal);
    }
  }

  /** Returns how the attempt failed, or `undefined` if the next should start at once. */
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

  /** Reads with the best remaining transport. If it does not get through, the next attempt uses another. */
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
        // Poll after the last kind of stream has failed. If polling fails too, nothing gets through: start over.
        this.#shouldPoll = kind !== undefined && fallback === undefined;
      } else if (kind === "socket" && !progress.wasAnswered && (this.#muteSockets += 1) >= MUTE_SOCKETS_MAX) {
        this.#connection.avoidSockets();
      }
      throw thrown;
    }
  }

  /** Streams may have failed only because the deployment was down. So they are tried again once polling has reached it. */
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
