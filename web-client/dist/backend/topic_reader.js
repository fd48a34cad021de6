import { limitDelayOf } from "../transport/details.js";
import { delayAfter, isRefusal, LONGEST_DELAY_MS, waitOut } from "../transport/retry.js";
import { unexpectedEnd } from "../transport/status.js";
import { whenAborted } from "../util/abort.js";
import { Poller } from "./polling.js";
import { canStream, readStream, usableStreams } from "./streaming.js";
/** WebSockets are given up after this many in a row began, but failed before they had answered anything. */
const MUTE_SOCKETS_MAX = 2;
/** Reads the topics of an {@link Interest} until a signal aborts or the deployment refuses. */
export class TopicReader {
  #connection;
  #interest;
  #consumer;
  #abortAttempt = new AbortController();
  #attempt;
  #shouldPoll = false;
  #muteSockets = 0;
  constructor(connection, interest, consumer, signal) {
    this.#connection = connection;
    this.#interest = interest;
    this.#consumer = consumer;
    signal.addEventListener("abort", () => this.#abortAttempt.abort());
    void this.#run(signal);
  }
  /** Call this after adding topics to the interest or removing some. */
  topicsChanged() {
    this.#attempt?.onChange?.();
  }
  /** Drops the current attempt and starts another at once. */
  restart() {
    this.#abortAttempt.abort();
  }
  async #run(signal) {
    let failures = 0;
    // A server may accept every stream and end it at once. Such attempts must back off too.
    let briefAttempts = 0;
    while (!signal.aborted) {
      const progress = { connectedAt: undefined, hasNews: false, wasAnswered: false };
      const pause = this.#connection.nextPause();
      const end = await this.#attemptOnce(progress);
      const { connectedAt, hasNews } = progress;
      if (hasNews || Date.now() - (connectedAt ?? Infinity) >= LONGEST_DELAY_MS) failures = briefAttempts = 0;
      if (end === undefined || signal.aborted) continue;
      // A token that was accepted may have expired since. The next attempt renews it, or is refused.
      const hasExpired = connectedAt !== undefined && end.code === "unauthenticated";
      if (isRefusal(end) && !hasExpired) return this.#consumer.refused(end);
      failures = connectedAt === undefined ? failures + 1 : (briefAttempts += 1);
      const limitMs = limitDelayOf(end) ?? 0;
      await pause(delayAfter(failures), signal, (pauseMs) => this.#consumer.retrying(end, failures, pauseMs + limitMs));
      if (limitMs > 0) await waitOut(limitMs, signal);
    }
  }
  /** Returns how the attempt failed, or `undefined` if the next should start at once. */
  async #attemptOnce(progress) {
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
  async #read(attempt, progress) {
    if (this.#interest.size === 0) {
      attempt.onChange = attempt.restart;
      return void (await whenAborted(attempt.signal));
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
  async #stopPollingIfPossible(attempt) {
    if (!(await canStream(attempt)) || attempt.signal.aborted) return;
    this.#shouldPoll = false;
    attempt.restart();
  }
  #newAttempt(limits, abort, progress) {
    const { signal } = abort;
    const attempt = {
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
        progress.hasNews ||= received.length > 0;
        this.#consumer.receive(received, bytes);
      },
    };
    return attempt;
  }
}
