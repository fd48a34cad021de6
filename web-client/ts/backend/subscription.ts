/**
 * `TopicReader` pushes envelopes, but a caller of `Backend` wants to read them at its own pace. This is the async iterator between
 * them, with a bounded queue (Backend API, section 5).
 */
import { ConclaveError } from "../rules/errors.js";
import type { Connection } from "./transport/connection.js";
import { CallFailure } from "./transport/status.js";
import type { AsyncReader } from "../rules/util/async_reader.js";
import { bindMembers } from "../rules/util/proxy.js";
import { backendError } from "./failure.js";
import { Interest } from "./interest.js";
import { type Consumer, type Received, TopicReader } from "./topic_reader.js";
import { parseTopics } from "./topics.js";
import type { Limits, StoredEnvelope, Topic, TopicInput, Topics } from "./types.js";

/** The maximum number of queued envelopes. At either limit, reading pauses until the reader consumes some. */
const WAITING_MAX = 4_096;
/** The maximum size of the queued messages, as received. The last message may exceed it. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

/** How to subscribe. */
export interface SubscribeOptions {
  /** Ends the subscription. */
  readonly signal?: AbortSignal;
  /** Called with each failure that the subscription retries, and the milliseconds until it does. Use it to log or to give up. */
  readonly onRetry?: (error: ConclaveError, delayMs: number) => void;
}

/** An envelope that the reader has not taken yet. */
interface Waiting extends Received {
  /** The size of the message it came in, if it was the last in that message. Otherwise 0. */
  readonly bytes: number;
}

/**
 * An endless stream of the envelopes of topics: first the stored ones, then new ones. Each envelope arrives once, in
 * order within its topic, also across reconnects. A subscription has one reader.
 *
 * It fails, with a {@link ConclaveError}, only if the deployment itself rejects it. Every other failure is retried and
 * reported to `onRetry`. If the network blocks streams, it polls, and then sees only the newest key package of each
 * topic.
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
  readonly #interest = new Interest();
  readonly #waiting: Waiting[] = [];
  #waitingBytes = 0;
  readonly #ended = new AbortController();
  #failure: ConclaveError | undefined;
  /** Callbacks that wake the waiting `next` calls. */
  #readers: (() => void)[] = [];
  /** Wakes the topic reader when it waits for room. */
  #onRoom: (() => void) | undefined;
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
    const consumer: Consumer = {
      prepare: () => limits,
      room: () => this.#room(),
      receive: (envelopes, bytes) => this.#enqueue(envelopes, bytes),
      // In a microtask, so that a callback that throws cannot stop the retries.
      retrying: (end, _, delayMs) =>
        queueMicrotask(() => onRetry?.(backendError("Subscribe", new CallFailure(end)), delayMs)),
      refused: (end) => {
        this.#failure = backendError("Subscribe", new CallFailure(end));
        this.#end();
      },
    };
    this.#topicReader = new TopicReader(connection, this.#interest, consumer, this.#ended.signal);
  }

  /**
   * Adds topics, without needing a second stream. A topic that is already subscribed keeps its position.
   *
   * @throws {@link ConclaveError} `invalid-argument`
   */
  add(topics: Topics): void {
    this.#add(topics);
    this.#topicReader.topicsChanged();
  }

  /** Removes topics. No more of their envelopes are delivered. */
  remove(topics: TopicInput | Iterable<TopicInput>): void {
    for (const topic of parseTopics(topics).keys()) this.#interest.remove(topic);
    this.#topicReader.topicsChanged();
    this.#settleCaughtUp();
  }

  /** Returns the last consumed sequence id of each topic. Use these to resume in another subscription. */
  cursors(): Map<Topic, bigint> {
    return this.#interest.cursors();
  }

  /**
   * Resolves when the reader has consumed all envelopes that existed when their topics were registered, or when the
   * subscription ends.
   */
  caughtUp(): Promise<void> {
    return new Promise((resolve) => {
      this.#caughtUp.push(resolve);
      this.#settleCaughtUp();
    });
  }

  /** Waits for the next envelope. Rejects with the error that ended the subscription, if there is one. */
  async next(): Promise<IteratorResult<StoredEnvelope, undefined>> {
    for (;;) {
      const first = this.#waiting.shift();
      if (first !== undefined) {
        const { stored, registration, bytes } = first;
        this.#waitingBytes -= bytes;
        this.#onRoom?.();
        // Skip queued envelopes of a topic that has been removed.
        if (!this.#interest.holds(registration)) continue;
        this.#interest.markTaken(registration, stored.meta.sequenceId);
        this.#settleCaughtUp();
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
    this.#waiting.length = 0;
    this.#waitingBytes = 0;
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
    if (this.#interest.size + cursors.size > maxStreamTopics) {
      throw new ConclaveError(
        "invalid-argument",
        `A subscription carries at most ${maxStreamTopics} topics: open another.`,
      );
    }
    for (const [topic, after] of cursors) this.#interest.add(topic, after);
  }

  async #room(): Promise<void> {
    while (
      (this.#waiting.length >= WAITING_MAX || this.#waitingBytes >= WAITING_BYTES_MAX) &&
      !this.#ended.signal.aborted
    ) {
      await new Promise<void>((resolve) => {
        this.#onRoom = resolve;
      });
    }
  }

  #enqueue(envelopes: readonly Received[], bytes: number): void {
    for (const received of envelopes)
      this.#waiting.push({ ...received, bytes: received === envelopes.at(-1) ? bytes : 0 });
    if (envelopes.length > 0) this.#waitingBytes += bytes;
    this.#wakeReaders();
    this.#settleCaughtUp();
  }

  #settleCaughtUp(): void {
    if (this.#caughtUp.length === 0 || (!this.#ended.signal.aborted && !this.#interest.isCaughtUp)) return;
    for (const resolve of this.#caughtUp.splice(0)) resolve();
  }

  #end(): void {
    this.#ended.abort();
    this.#onRoom?.();
    this.#wakeReaders();
    this.#settleCaughtUp();
  }

  /** Wakes all waiting `next` calls. Those that find no envelope wait again. */
  #wakeReaders(): void {
    for (const wake of this.#readers.splice(0)) wake();
  }
}
