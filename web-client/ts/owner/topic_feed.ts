/**
 * Reads the endpoint's topics on behalf of the wasm module, which has no network access of its own.
 * `src/transport/feed.rs` is the Rust side.
 *
 * The feed adds two rules to `TopicReader`. First, a position in a topic is only valid for one *Router instance*. The
 * Router (the protocol's name for the backend) gets a new instance id when it is restored from a backup, and every
 * topic is then re-read from the start. Second, for backpressure, a topic whose queue is full is unsubscribed until the
 * engine has drained that queue, so that a flood stays on the server.
 */
import { callOnce, type Rpc, defineRpc } from "../backend/calls.js";
import { completeConfiguration } from "../backend/configuration.js";
import { cursorToWire } from "../backend/envelopes.js";
import { SubscribedTopics } from "../backend/subscribed_topics.js";
import { GET_CONFIGURATION, QUERY } from "../backend/rpcs.js";
import { type EnvelopeConsumer, type ReceivedEnvelope, TopicReader } from "../backend/topic_reader.js";
import type { Limits, StoredEnvelope, Topic } from "../backend/types.js";
import type { UnaryOptions, Connection } from "../backend/transport/connection.js";
import { RouterService } from "../backend/transport/protobuf.js";
import { isCredentialRejected, isRetryable } from "../backend/transport/retry.js";
import { CallFailure, formatStatusWithAdvice } from "../backend/transport/status.js";
import { abortable } from "../rules/util/abort.js";
import { toHex } from "../rules/util/hex.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import { startTimer } from "../time/timer.js";
import { nextTask } from "../time/yield.js";
import { EnvelopeBacklog, type FeedEnvelope } from "./envelope_backlog.js";
import { findNewest, NEWEST_PAGE_MAX } from "./newest_envelopes.js";

/** The number of consecutive retryable failures tolerated before the feed reports that it is offline (CONV-H15). */
const QUIET_FAILURES_MAX = 3;

/**
 * The number of envelopes after which the reader yields to the event loop. Otherwise the page's timers would be blocked
 * until all queued frames had been decoded.
 */
const ENVELOPES_PER_TASK = 128;

/**
 * The number of queued bytes of missed envelopes at which a topic counts as far behind. This is about 40 to 120 post
 * notices (authors' early announcements of their posts), or all the envelopes of 4 posts in a group of four.
 */
const BEHIND_BYTES = 64 * 1024;

/**
 * The maximum time for which a topic's queued envelopes are held back while the feed searches for the topic's newest
 * envelopes.
 */
const HOLD_MS = 500;

export const GET_INSTANCE = defineRpc(RouterService.method.getInstance, ({ routerInstanceId }) => routerInstanceId);

/** The responses to calls that were started ahead of time, keyed by RPC. A failed call resolves with `undefined`. */
export type PrefetchedResponses = Map<Rpc<never, unknown>, Promise<unknown>>;

/** An event that a `TopicFeed` reports to its listener. No events follow `refused` or `credential-refused`. */
export type FeedEvent =
  | { readonly kind: "online"; readonly instance: string }
  | { readonly kind: "offline"; readonly detail: string; readonly retryInMs: number }
  | { readonly kind: "refused" | "credential-refused"; readonly detail: string }
  /** Envelopes are available from `take` again. */
  | { readonly kind: "readable" }
  /** Many envelopes were missed on a topic, so it is worth calling `newest`. */
  | { readonly kind: "behind"; readonly reading: bigint };

/**
 * An endpoint's subscription to its topics. The listener is never called synchronously from a method, nor after
 * `close`.
 */
export class TopicFeed {
  readonly #connection: Connection;
  readonly #listener: (event: FeedEvent) => void;
  readonly #prefetched: PrefetchedResponses;
  /** The currently subscribed topics and the position in each. */
  readonly #subscribedTopics = new SubscribedTopics();
  /**
   * Maps each watched topic to its *reading*, the number that the wasm module assigned to it in `watch`. `#topics` is
   * the reverse map.
   */
  readonly #readings = new Map<Topic, bigint>();
  readonly #topics = new Map<bigint, Topic>();
  readonly #backlog: EnvelopeBacklog;
  /**
   * The readings (topic numbers) that have been reported as `behind`, each mapped to the sequence id of its topic's
   * head at the time.
   */
  readonly #behind = new Map<bigint, bigint>();
  /**
   * The topics that have been searched for their newest envelopes since the connection was last lost. Each is searched
   * only once, so a flood that makes a topic stop and restart cannot trigger more searches.
   */
  readonly #searched = new Set<Topic>();
  /** Runs the searches for topics' newest envelopes one at a time, to bound their memory use. */
  readonly #searches = new KeyedQueue<"all">();
  /**
   * The reading (topic number) that `take` skips while the topic's newest envelopes are being searched for. Processing
   * its older posts would delay the newest ones.
   */
  #pausedReading: bigint | undefined;
  /** Wakes the topic reader when it is waiting for space in the backlog. */
  #onCapacity: (() => void) | undefined;
  #envelopesSinceYield = 0;
  readonly #closed = new AbortController();
  readonly #reader: TopicReader;
  #limits: Limits | undefined;
  /** The id of the current Router instance, or an empty string until the deployment has been reached. */
  #instance = "";

  constructor(
    connection: Connection,
    listener: (event: FeedEvent) => void,
    prefetched: PrefetchedResponses = new Map(),
    backlogBytes?: number,
  ) {
    this.#backlog = new EnvelopeBacklog(backlogBytes);
    this.#prefetched = prefetched;
    this.#connection = connection;
    this.#listener = listener;
    const consumer: EnvelopeConsumer = {
      prepareAttempt: (signal) => this.#readLimitsAndInstance(signal),
      verifyDeployment: (signal, named) => this.#verifyInstance(signal, named),
      onConnected: () => this.#report({ kind: "online", instance: this.#instance }),
      waitForCapacity: () => this.#waitForCapacity(),
      receive: (received) => this.#receive(received),
      onRetry: (end, failures, retryInMs) => {
        // The deployment may come back with different limits.
        this.#limits = undefined;
        this.#subscribedTopics.clearHeads();
        this.#behind.clear();
        this.#searched.clear();
        if (failures > QUIET_FAILURES_MAX || !isRetryable(end))
          this.#report({ kind: "offline", detail: formatStatusWithAdvice(end), retryInMs });
      },
      onRejected: (end) =>
        this.#report({
          kind: isCredentialRejected(end) ? "credential-refused" : "refused",
          detail: formatStatusWithAdvice(end),
        }),
    };
    this.#reader = new TopicReader(connection, this.#subscribedTopics, consumer, this.#closed.signal);
  }

  /**
   * Starts reading a topic after the sequence id `after`, and tags its envelopes with the number `reading`. The topic
   * must not already be watched.
   */
  watch(topicBytes: Uint8Array, after: bigint, reading: bigint): void {
    const topic = toHex(topicBytes);
    this.#readings.set(topic, reading);
    this.#topics.set(reading, topic);
    this.#subscribedTopics.add(topic, after);
    this.#reader.onTopicsChanged();
  }

  /** Stops reading a topic, and discards its queued envelopes. */
  unwatch(reading: bigint): void {
    const topic = this.#topics.get(reading);
    if (topic === undefined) return;
    this.#topics.delete(reading);
    this.#readings.delete(topic);
    this.#behind.delete(reading);
    this.#backlog.drop(reading);
    this.#onCapacity?.();
    this.#unsubscribe(topic);
  }

  /**
   * Removes and returns the next queued envelope. Topics are served round robin, and each topic's envelopes stay in
   * order.
   */
  take(): FeedEnvelope | undefined {
    const envelope = this.#backlog.take(this.#pausedReading);
    if (envelope === undefined) return undefined;
    const topic = this.#topics.get(envelope.reading);
    if (topic !== undefined && !this.#subscribedTopics.has(topic) && !this.#backlog.has(envelope.reading)) {
      this.#subscribedTopics.add(topic, envelope.sequenceId);
      this.#reader.onTopicsChanged();
    }
    this.#onCapacity?.();
    return envelope;
  }

  /** Returns a topic's first queued envelope with a sequence id above `after`, without consuming it. */
  peek(reading: bigint, after: bigint): FeedEnvelope | undefined {
    return this.#backlog.peek(reading, after);
  }

  /**
   * Fetches the newest envelopes of a topic that was reported as `behind`, oldest first. The result may be empty.
   * `take` still returns these envelopes later.
   */
  newest(reading: bigint): Promise<readonly FeedEnvelope[]> {
    return this.#searches.run("all", () => this.#searchNewest(reading));
  }

  /** Returns whether the connection is up and every known envelope on the topic has been consumed with `take`. */
  isReadToHead(reading: bigint): boolean {
    const topic = this.#topics.get(reading);
    return topic !== undefined && this.#subscribedTopics.isAtHead(topic) && !this.#backlog.has(reading);
  }

  /**
   * Resubscribes to every topic, so that `isReadToHead` is false until everything that the backend has now has been
   * read. An open stream may be lagging or may have died unnoticed.
   */
  refreshHeads(): void {
    for (const { topic, after } of this.#subscribedTopics.receivedPositions()) {
      this.#subscribedTopics.remove(topic);
      this.#subscribedTopics.add(topic, after);
    }
    this.#reader.onTopicsChanged();
  }

  /**
   * Reconnects if a publish was handled by a different Router instance, because the current stream would never deliver
   * the published envelope.
   */
  sawInstance(instance: string): void {
    if (instance !== this.#instance) this.#reader.restart();
  }

  close(): void {
    this.#closed.abort();
  }

  async #readLimitsAndInstance(signal: AbortSignal): Promise<Limits> {
    // Fetch the Router instance up front, because the engine does not watch any topics until it knows the instance.
    const [limits] = await Promise.all([this.#readLimits(signal), this.#instance === "" && this.#readInstance(signal)]);
    return limits;
  }

  async #readLimits(signal: AbortSignal): Promise<Limits> {
    this.#limits ??= completeConfiguration(
      await this.#callOrUsePrefetched(GET_CONFIGURATION, { isPublic: true, signal }),
    ).limits;
    return this.#limits;
  }

  /**
   * Checks the Router instance, and restarts the reader if it has changed. Runs after a stream has started, so the
   * stream cannot belong to a later instance than the one reported.
   */
  async #verifyInstance(signal: AbortSignal, named: string | undefined): Promise<void> {
    if (await this.#readInstance(signal, named)) this.#reader.restart();
  }

  /**
   * Updates the Router instance id, querying the deployment unless the stream supplied it as `named`. Returns whether
   * it changed.
   */
  async #readInstance(signal: AbortSignal, named?: string): Promise<boolean> {
    const instance = named ?? (await this.#callOrUsePrefetched(GET_INSTANCE, { signal }));
    signal.throwIfAborted();
    if (instance === "") throw new Error("the deployment returned no Router instance id");
    if (instance === this.#instance) return false;
    if (this.#instance !== "") this.#rewindAllTopics();
    this.#instance = instance;
    this.#report({ kind: "online", instance });
    return true;
  }

  async #callOrUsePrefetched<Response>(rpc: Rpc<object, Response>, options: UnaryOptions): Promise<Response> {
    const prefetched = this.#prefetched.get(rpc) as Promise<Response | undefined> | undefined;
    this.#prefetched.delete(rpc);
    return (
      (prefetched && (await abortable(prefetched, options.signal))) ?? callOnce(this.#connection, rpc, {}, options)
    );
  }

  async #searchNewest(reading: bigint): Promise<readonly FeedEnvelope[]> {
    const topic = this.#topics.get(reading);
    const head = this.#behind.get(reading);
    if (topic === undefined || head === undefined || this.#searched.has(topic) || this.isReadToHead(reading)) return [];
    this.#searched.add(topic);
    const instance = this.#instance;
    const { signal } = this.#closed;
    this.#pausedReading = reading;
    const cancelTimer = startTimer(() => this.#resumeReading(reading), HOLD_MS);
    try {
      const newest = await findNewest(this.#backlog.queuedEnvelopes(reading), head, async (after) => {
        // The topic may have been unwatched in the meantime, because the engine stops reading a topic whose writer has
        // exceeded its download budget (the bytes that it may make this endpoint download).
        if (!this.#topics.has(reading)) return { envelopes: [], hasMore: false };
        const limit = Math.min(NEWEST_PAGE_MAX, (await this.#readLimits(signal)).maxQueryLimit);
        const queries = [cursorToWire({ topic, after })];
        const { envelopes, hasMore } = await callOnce(this.#connection, QUERY, { queries, limit }, { signal });
        return { envelopes: envelopes.map((stored) => this.#toFeedEnvelope(stored, reading)), hasMore };
      });
      return instance === this.#instance ? newest : [];
    } catch (thrown) {
      // Expected: a lost connection, a rate limit, or an oversized response. The stream delivers the same envelopes
      // anyway.
      if (thrown instanceof CallFailure && (isRetryable(thrown.status) || thrown.status.code === "out-of-range"))
        return [];
      throw thrown;
    } finally {
      cancelTimer();
      // Release the topic in a later task, so that the engine receives the search result before the older envelopes.
      void nextTask().then(() => this.#resumeReading(reading));
    }
  }

  #resumeReading(reading: bigint): void {
    if (this.#pausedReading === reading) this.#pausedReading = undefined;
    if (this.#backlog.has(reading)) this.#report({ kind: "readable" });
  }

  #rewindAllTopics(): void {
    this.#behind.clear();
    for (const [topic, reading] of this.#readings) {
      this.#backlog.drop(reading);
      this.#subscribedTopics.remove(topic);
      this.#subscribedTopics.add(topic, 0n);
    }
  }

  #unsubscribe(topic: Topic): void {
    this.#subscribedTopics.remove(topic);
    this.#reader.onTopicsChanged();
  }

  async #waitForCapacity(): Promise<void> {
    if (this.#envelopesSinceYield >= ENVELOPES_PER_TASK) {
      this.#envelopesSinceYield = 0;
      await nextTask();
    }
    while (this.#backlog.isFull) {
      await new Promise<void>((resolve) => {
        this.#onCapacity = resolve;
      });
    }
  }

  #receive(received: readonly ReceivedEnvelope[]): void {
    this.#envelopesSinceYield += received.length;
    const mayBeIdle = this.#backlog.isEmpty || this.#pausedReading !== undefined;
    const behind: bigint[] = [];
    for (const { stored, registration } of received) {
      const { topic, head = 0n } = registration;
      const reading = this.#readings.get(topic);
      if (reading === undefined || !this.#subscribedTopics.has(topic)) continue;
      if (!this.#backlog.push(this.#toFeedEnvelope(stored, reading))) this.#unsubscribe(topic);
      const isBehind = stored.meta.sequenceId <= head && this.#backlog.queuedBytes(reading) >= BEHIND_BYTES;
      if (!isBehind || this.#behind.has(reading)) continue;
      this.#behind.set(reading, head);
      behind.push(reading);
    }
    for (const reading of behind) this.#report({ kind: "behind", reading });
    if (mayBeIdle && !this.#backlog.isEmpty) this.#report({ kind: "readable" });
  }

  #toFeedEnvelope({ meta: { sequenceId, serverNs }, envelope }: StoredEnvelope, reading: bigint): FeedEnvelope {
    const payload =
      envelope?.kind === "group-message" || envelope?.kind === "welcome" ? envelope.data : new Uint8Array();
    const storedMs = Number(serverNs / 1_000_000n) - this.#connection.clockOffsetMs;
    return { reading, instance: this.#instance, sequenceId, serverNs, storedMs, payload };
  }

  #report(event: FeedEvent): void {
    if (!this.#closed.signal.aborted) this.#listener(event);
  }
}
