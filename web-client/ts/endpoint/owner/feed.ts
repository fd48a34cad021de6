/**
 * The wasm module has no network of its own, so this reads the endpoint's topics for it. `src/transport/feed.rs` is the other side.
 *
 * It adds two rules to `TopicReader`. First, a position in a topic is valid for one *Router instance* only. The Router is the protocol's
 * name for the backend, and it gets a new instance id when it is restored from a backup. Every topic is then read again from its start.
 * Second, a topic whose queue is full leaves the subscription until the engine has emptied that queue, so a flood waits on the server
 * (backpressure).
 */
import { callOnce, groups, TOPIC_BYTES_MAX, type Rpc, rpcOf } from "../backend/calls.js";
import { configurationOf } from "../backend/configuration.js";
import { topicToWire } from "../backend/envelopes.js";
import { Interest } from "../backend/interest.js";
import { GET_CONFIGURATION, QUERY_NEWEST } from "../backend/rpcs.js";
import { type Consumer, type Received, TopicReader } from "../backend/topic_reader.js";
import type { Limits, Topic } from "../backend/types.js";
import type { CallOptions, Connection } from "../transport/connection.js";
import { RouterService } from "../transport/protobuf.js";
import { isRetryable } from "../transport/retry.js";
import { explain } from "../transport/status.js";
import { abortable } from "../../rules/util/abort.js";
import { hexOf } from "../../rules/util/hex.js";
import { nextTask } from "../time/yield.js";
import { Backlog, type FeedEnvelope } from "./backlog.js";

/** Retryable failures in a row that are not reported as being offline (CONV-H15). */
const QUIET_FAILURES_MAX = 3;

/** After this many envelopes the reader yields. Otherwise the page's timers would wait until all queued frames are decoded. */
const ENVELOPES_PER_TASK = 128;

export const GET_INSTANCE = rpcOf(RouterService.method.getInstance, ({ routerInstanceId }) => routerInstanceId);

/** Calls that were begun before they were needed. A failed one resolves with `undefined`. */
export type EarlyAnswers = Map<Rpc<never, unknown>, Promise<unknown>>;

/** What a feed reports. Nothing follows `refused`. */
export type FeedEvent =
  | { readonly kind: "online"; readonly instance: string }
  | { readonly kind: "offline"; readonly detail: string; readonly retryInMs: number }
  | { readonly kind: "refused"; readonly detail: string }
  /** `take` has envelopes again. */
  | { readonly kind: "readable" };

/** The subscription of one endpoint. The listener is never called from inside a method, or after `close`. */
export class Feed {
  readonly #connection: Connection;
  readonly #listener: (event: FeedEvent) => void;
  readonly #early: EarlyAnswers;
  /** The topics that are subscribed to now, and the position in each. */
  readonly #interest = new Interest();
  /** A *reading* is the number that the module gave a topic in `watch`. `#topics` is the reverse map. */
  readonly #readings = new Map<Topic, bigint>();
  readonly #topics = new Map<bigint, Topic>();
  readonly #backlog: Backlog;
  /** Wakes the topic reader when it waits for room. */
  #onRoom: (() => void) | undefined;
  #envelopesSinceYield = 0;
  readonly #closed = new AbortController();
  readonly #reader: TopicReader;
  #limits: Limits | undefined;
  /** Empty until the deployment has been reached. */
  #instance = "";

  constructor(
    connection: Connection,
    listener: (event: FeedEvent) => void,
    early: EarlyAnswers = new Map(),
    backlogBytes?: number,
  ) {
    this.#backlog = new Backlog(backlogBytes);
    this.#early = early;
    this.#connection = connection;
    this.#listener = listener;
    const consumer: Consumer = {
      prepare: (signal) => this.#prepare(signal),
      verify: (signal, named) => this.#verifyInstance(signal, named),
      connected: () => this.#report({ kind: "online", instance: this.#instance }),
      room: () => this.#room(),
      receive: (received) => this.#receive(received),
      retrying: (end, failures, retryInMs) => {
        // The deployment may come back with other limits.
        this.#limits = undefined;
        this.#interest.forgetHeads();
        if (failures > QUIET_FAILURES_MAX || !isRetryable(end))
          this.#report({ kind: "offline", detail: explain(end), retryInMs });
      },
      refused: (end) => this.#report({ kind: "refused", detail: explain(end) }),
    };
    this.#reader = new TopicReader(connection, this.#interest, consumer, this.#closed.signal);
  }

  /** Starts to read a topic that is not being read. Its envelopes carry the number `reading`. */
  watch(topicBytes: Uint8Array, after: bigint, reading: bigint): void {
    const topic = hexOf(topicBytes);
    this.#readings.set(topic, reading);
    this.#topics.set(reading, topic);
    this.#interest.add(topic, after);
    this.#reader.topicsChanged();
  }

  /** Stops reading a topic, and discards its queued envelopes. */
  unwatch(reading: bigint): void {
    const topic = this.#topics.get(reading);
    if (topic === undefined) return;
    this.#topics.delete(reading);
    this.#readings.delete(topic);
    this.#backlog.drop(reading);
    this.#onRoom?.();
    this.#leave(topic);
  }

  /** Returns the next envelope. Each topic keeps its order, and the topics are served round robin. */
  take(): FeedEnvelope | undefined {
    const envelope = this.#backlog.take();
    if (envelope === undefined) return undefined;
    const topic = this.#topics.get(envelope.reading);
    if (topic !== undefined && !this.#interest.has(topic) && !this.#backlog.has(envelope.reading)) {
      this.#interest.add(topic, envelope.sequenceId);
      this.#reader.topicsChanged();
    }
    this.#onRoom?.();
    return envelope;
  }

  /** Returns a topic's first queued envelope whose sequence id is above `after`. `take` still returns it later. */
  peek(reading: bigint, after: bigint): FeedEnvelope | undefined {
    return this.#backlog.peek(reading, after);
  }

  /** Whether the connection is up, and every envelope that the topic is known to have was taken. */
  isReadToHead(reading: bigint): boolean {
    const topic = this.#topics.get(reading);
    return topic !== undefined && this.#interest.isAtHead(topic) && !this.#backlog.has(reading);
  }

  /** Asks for the newest envelope of these topics, so that `isReadToHead` notices a stream that lags or has silently died. */
  async refreshHeads(topics: readonly Uint8Array[], signal = this.#closed.signal): Promise<void> {
    const instance = this.#instance;
    const { maxNewestMetadataTopics, maxRequestBytes } = await this.#readLimits(signal);
    for (const group of groups(topics.map(hexOf), maxNewestMetadataTopics, maxRequestBytes, () => TOPIC_BYTES_MAX)) {
      const newest = await callOnce(this.#connection, QUERY_NEWEST, { topics: group.map(topicToWire) }, { signal });
      // The stream of a new instance has learned its own heads meanwhile.
      if (instance !== this.#instance) return;
      for (const { meta } of newest) this.#interest.sawNewest(meta.topic, meta.sequenceId);
    }
  }

  /** Reconnects if a different instance answered a publish: the current stream would never deliver that envelope. */
  sawInstance(instance: string): void {
    if (instance !== this.#instance) this.#reader.restart();
  }

  close(): void {
    this.#closed.abort();
  }

  async #prepare(signal: AbortSignal): Promise<Limits> {
    // The engine names its topics only after it has learned the instance.
    const [limits] = await Promise.all([this.#readLimits(signal), this.#instance === "" && this.#readInstance(signal)]);
    return limits;
  }

  async #readLimits(signal: AbortSignal): Promise<Limits> {
    this.#limits ??= configurationOf(await this.#ask(GET_CONFIGURATION, { isPublic: true, signal })).limits;
    return this.#limits;
  }

  /** Runs after a stream has begun, so the stream cannot be from a later instance than the answer. */
  async #verifyInstance(signal: AbortSignal, named: string | undefined): Promise<void> {
    if (await this.#readInstance(signal, named)) this.#reader.restart();
  }

  /** Asks for the Router's instance, unless the stream has `named` it. Returns whether it has changed. */
  async #readInstance(signal: AbortSignal, named?: string): Promise<boolean> {
    const instance = named ?? (await this.#ask(GET_INSTANCE, { signal }));
    signal.throwIfAborted();
    if (instance === "") throw new Error("the deployment names no Router instance");
    if (instance === this.#instance) return false;
    if (this.#instance !== "") this.#rewind();
    this.#instance = instance;
    this.#report({ kind: "online", instance });
    return true;
  }

  async #ask<Response>(rpc: Rpc<object, Response>, options: CallOptions): Promise<Response> {
    const early = this.#early.get(rpc) as Promise<Response | undefined> | undefined;
    this.#early.delete(rpc);
    return (early && (await abortable(early, options.signal))) ?? callOnce(this.#connection, rpc, {}, options);
  }

  #rewind(): void {
    for (const [topic, reading] of this.#readings) {
      this.#backlog.drop(reading);
      this.#interest.remove(topic);
      this.#interest.add(topic, 0n);
    }
  }

  #leave(topic: Topic): void {
    this.#interest.remove(topic);
    this.#reader.topicsChanged();
  }

  async #room(): Promise<void> {
    if (this.#envelopesSinceYield >= ENVELOPES_PER_TASK) {
      this.#envelopesSinceYield = 0;
      await nextTask();
    }
    while (this.#backlog.isFull) {
      await new Promise<void>((resolve) => {
        this.#onRoom = resolve;
      });
    }
  }

  #receive(received: readonly Received[]): void {
    this.#envelopesSinceYield += received.length;
    const wasEmpty = this.#backlog.isEmpty;
    for (const {
      stored: { meta, envelope },
    } of received) {
      const { topic, sequenceId, serverNs, expiryNs } = meta;
      const reading = this.#readings.get(topic);
      if (reading === undefined || !this.#interest.has(topic)) continue;
      const payload =
        envelope?.kind === "group-message" || envelope?.kind === "welcome" ? envelope.data : new Uint8Array();
      const storedMs = Number(serverNs / 1_000_000n) - this.#connection.clockOffsetMs;
      if (!this.#backlog.push({ reading, instance: this.#instance, sequenceId, serverNs, storedMs, expiryNs, payload }))
        this.#leave(topic);
    }
    if (wasEmpty && !this.#backlog.isEmpty) this.#report({ kind: "readable" });
  }

  #report(event: FeedEvent): void {
    if (!this.#closed.signal.aborted) this.#listener(event);
  }
}
