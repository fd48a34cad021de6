/**
 * An async iterator with a bounded queue, which lets a caller of `Backend` consume at its own pace the envelopes that
 * `TopicReader` pushes (Backend API, section 5).
 */
import { ConclaveError } from "../rules/errors.js";
import type { Connection } from "./transport/connection.js";
import { CallFailure } from "./transport/status.js";
import type { AsyncReader } from "../rules/util/async_reader.js";
import { bindMembers } from "../rules/util/proxy.js";
import { backendError } from "./failure.js";
import { SubscribedTopics } from "./subscribed_topics.js";
import { type EnvelopeConsumer, type ReceivedEnvelope, TopicReader } from "./topic_reader.js";
import { parseTopics } from "./topics.js";
import type { Limits, StoredEnvelope, Topic, TopicInput, Topics } from "./types.js";

/**
 * The maximum number of queued envelopes. When this limit or `QUEUED_BYTES_MAX` is reached, network reads pause until
 * the caller consumes some envelopes.
 */
const QUEUED_MAX = 4_096;
/**
 * The maximum total wire size of the queued response messages. The last message received may push the total over this
 * limit.
 */
const QUEUED_BYTES_MAX = 16 * 1024 * 1024;

/** Options for `Backend.subscribe`. */
export interface SubscribeOptions {
  /** Ends the subscription when aborted. */
  readonly signal?: AbortSignal;
  /**
   * Called for each failure that the subscription will retry, with the delay in milliseconds until the retry. Use it to
   * log failures or to give up.
   */
  readonly onRetry?: (error: ConclaveError, delayMs: number) => void;
}

/** A queued envelope that the caller has not consumed yet. */
interface QueuedEnvelope extends ReceivedEnvelope {
  /**
   * The size of the response message that carried this envelope, if the envelope was the last in that message, and
   * otherwise 0.
   */
  readonly bytes: number;
}

/**
 * An endless stream of the envelopes on a set of topics: first the stored ones, then new ones. Each envelope arrives
 * once, in order within its topic, even across reconnects. A subscription supports a single reader.
 *
 * It fails with a {@link ConclaveError} only if the deployment itself rejects it. Every other failure is retried and
 * reported to `onRetry`. If the network blocks streams, it falls back to polling, and then sees only the newest key
 * package on each topic.
 *
 * @example
 * ```ts
 * const subscription = backend.subscribe(topics.welcomes(key));
 * for await (const { meta, envelope } of subscription) {
 *   if (envelope?.kind === "welcome") subscription.add(topics.groupMessages(groupOf(envelope)));
 * }
 * ```
 */
export class Subscription implements AsyncReader<StoredEnvelope> {
  readonly #topicReader: TopicReader;
  readonly #limits: Limits;
  readonly #subscribedTopics = new SubscribedTopics();
  readonly #queue: QueuedEnvelope[] = [];
  #queuedBytes = 0;
  readonly #ended = new AbortController();
  #failure: ConclaveError | undefined;
  /** Callbacks that wake the waiting `next` calls. */
  #readers: (() => void)[] = [];
  /** Wakes the `TopicReader` when it is waiting for space in the queue. */
  #onCapacity: (() => void) | undefined;
  #caughtUp: (() => void)[] = [];

  /** @internal */
  constructor(
    connection: Connection,
    limits: Limits,
    input: Topics,
    signals: readonly (AbortSignal | undefined)[],
    onRetry?: SubscribeOptions["onRetry"],
  ) {
    bindMembers(this);
    this.#limits = limits;
    this.#add(input);
    for (const signal of signals) {
      if (signal?.aborted === true) this.#end();
      else signal?.addEventListener("abort", () => this.#end(), { once: true, signal: this.#ended.signal });
    }
    const consumer: EnvelopeConsumer = {
      prepareAttempt: () => limits,
      waitForCapacity: () => this.#waitForCapacity(),
      receive: (envelopes, bytes) => this.#enqueue(envelopes, bytes),
      // Call `onRetry` in a microtask, so that an exception from it cannot stop the retries.
      onRetry: (end, _, delayMs) =>
        queueMicrotask(() => onRetry?.(backendError("Subscribe", new CallFailure(end)), delayMs)),
      onRejected: (end) => {
        this.#failure = backendError("Subscribe", new CallFailure(end));
        this.#end();
      },
    };
    this.#topicReader = new TopicReader(connection, this.#subscribedTopics, consumer, this.#ended.signal);
  }

  /**
   * Adds topics, without needing a second stream. A topic that is already subscribed keeps its position.
   *
   * @throws {@link ConclaveError} `invalid-argument`
   */
  add(topics: Topics): void {
    this.#add(topics);
    this.#topicReader.onTopicsChanged();
  }

  /** Removes topics. No more of their envelopes are delivered. */
  remove(topics: TopicInput | Iterable<TopicInput>): void {
    for (const topic of parseTopics(topics).keys()) this.#subscribedTopics.remove(topic);
    this.#topicReader.onTopicsChanged();
    this.#resolveCaughtUpWaiters();
  }

  /** Returns the last consumed sequence id of each topic. Use these to resume in another subscription. */
  cursors(): Map<Topic, bigint> {
    return this.#subscribedTopics.cursors();
  }

  /**
   * Resolves when the reader has consumed all envelopes that existed when their topics were registered, or when the
   * subscription ends.
   */
  caughtUp(): Promise<void> {
    return new Promise((resolve) => {
      this.#caughtUp.push(resolve);
      this.#resolveCaughtUpWaiters();
    });
  }

  /** Waits for the next envelope. Rejects with the error that ended the subscription, if there is one. */
  async next(): Promise<IteratorResult<StoredEnvelope, undefined>> {
    for (;;) {
      const first = this.#queue.shift();
      if (first !== undefined) {
        const { stored, registration, bytes } = first;
        this.#queuedBytes -= bytes;
        this.#onCapacity?.();
        // Skip queued envelopes of a topic that has been removed.
        if (!this.#subscribedTopics.isCurrent(registration)) continue;
        this.#subscribedTopics.markConsumed(registration, stored.meta.sequenceId);
        this.#resolveCaughtUpWaiters();
        return { done: false, value: stored };
      }
      const failure = this.#failure;
      this.#failure = undefined;
      if (failure !== undefined) throw failure;
      if (this.#ended.signal.aborted) return { done: true, value: undefined };
      await new Promise<void>((resolve) => this.#readers.push(resolve));
    }
  }

  /** Ends the subscription. */
  return(): Promise<IteratorResult<StoredEnvelope, undefined>> {
    this.#queue.length = 0;
    this.#queuedBytes = 0;
    this.#end();
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Returns the subscription itself, for `for await`. */
  [Symbol.asyncIterator](): this {
    return this;
  }

  #add(input: Topics): void {
    const cursors = parseTopics(input);
    const { maxStreamTopics } = this.#limits;
    if (this.#subscribedTopics.size + cursors.size > maxStreamTopics) {
      throw new ConclaveError(
        "invalid-argument",
        `A subscription can have at most ${maxStreamTopics} topics: open another one.`,
      );
    }
    for (const [topic, after] of cursors) this.#subscribedTopics.add(topic, after);
  }

  async #waitForCapacity(): Promise<void> {
    while ((this.#queue.length >= QUEUED_MAX || this.#queuedBytes >= QUEUED_BYTES_MAX) && !this.#ended.signal.aborted) {
      await new Promise<void>((resolve) => {
        this.#onCapacity = resolve;
      });
    }
  }

  #enqueue(envelopes: readonly ReceivedEnvelope[], bytes: number): void {
    for (const received of envelopes)
      this.#queue.push({ ...received, bytes: received === envelopes.at(-1) ? bytes : 0 });
    if (envelopes.length > 0) this.#queuedBytes += bytes;
    this.#wakeReaders();
    this.#resolveCaughtUpWaiters();
  }

  #resolveCaughtUpWaiters(): void {
    if (this.#caughtUp.length === 0 || (!this.#ended.signal.aborted && !this.#subscribedTopics.isCaughtUp)) return;
    for (const resolve of this.#caughtUp.splice(0)) resolve();
  }

  #end(): void {
    this.#ended.abort();
    this.#onCapacity?.();
    this.#wakeReaders();
    this.#resolveCaughtUpWaiters();
  }

  /** Wakes all pending `next` calls. Any that find the queue empty go back to waiting. */
  #wakeReaders(): void {
    for (const wake of this.#readers.splice(0)) wake();
  }
}
