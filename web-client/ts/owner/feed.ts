/**
 * The wasm module has no network of its own, so this reads the endpoint's topics for it. `src/transport/feed.rs` is the other side.
 *
 * It adds two rules to `TopicReader`. First, a position in a topic is valid for one *Router instance* only. The Router is the protocol's
 * name for the backend, and it gets a new instance id when it is restored from a backup. Every topic is then read again from its start.
 * Second, a topic whose queue is full leaves the subscription until the engine has emptied that queue, so a flood waits on the server
 * (backpressure).
 */
import { callOnce, type Rpc, rpcOf } from "../backend/calls.js";
import { configurationOf } from "../backend/configuration.js";
import { cursorToWire } from "../backend/envelopes.js";
import { Interest } from "../backend/interest.js";
import { GET_CONFIGURATION, QUERY } from "../backend/rpcs.js";
import { type Consumer, type Received, TopicReader } from "../backend/topic_reader.js";
import type { Limits, StoredEnvelope, Topic } from "../backend/types.js";
import type { UnaryOptions, Connection } from "../backend/transport/connection.js";
import { RouterService } from "../backend/transport/protobuf.js";
import { isCredentialRefused, isRetryable } from "../backend/transport/retry.js";
import { CallFailure, explain } from "../backend/transport/status.js";
import { abortable } from "../rules/util/abort.js";
import { hexOf } from "../rules/util/hex.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import { startTimer } from "../time/timer.js";
import { nextTask } from "../time/yield.js";
import { Backlog, type FeedEnvelope } from "./backlog.js";
import { findNewest, NEWEST_PAGE_MAX } from "./newest.js";

/** Retryable failures in a row that are not reported as being offline (CONV-H15). */
const QUIET_FAILURES_MAX = 3;

/** After this many envelopes the reader yields. Otherwise the page's timers would wait until all queued frames are decoded. */
const ENVELOPES_PER_TASK = 128;

/** A topic is far behind once its queue has this many bytes of what it missed. That is 40 to 120 notices, or 4 posts of a group of four. */
const BEHIND_BYTES = 64 * 1024;

/** For how many milliseconds at most a topic's envelopes wait for the search for its newest. */
const HOLD_MS = 500;

export const GET_INSTANCE = rpcOf(RouterService.method.getInstance, ({ routerInstanceId }) => routerInstanceId);

/** Calls that were begun before they were needed. A failed one resolves with `undefined`. */
export type EarlyAnswers = Map<Rpc<never, unknown>, Promise<unknown>>;

/** What a feed reports. Nothing follows a refusal. */
export type FeedEvent =
  | { readonly kind: "online"; readonly instance: string }
  | { readonly kind: "offline"; readonly detail: string; readonly retryInMs: number }
  | { readonly kind: "refused" | "credential-refused"; readonly detail: string }
  /** `take` has envelopes again. */
  | { readonly kind: "readable" }
  /** A topic has missed many envelopes, so `newest` is worth a call. */
  | { readonly kind: "behind"; readonly reading: bigint };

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
  /** The readings that were reported as `behind`, each with the id of its topic's last envelope at that time. */
  readonly #behind = new Map<bigint, bigint>();
  /** The topics whose end was searched since the connection was last lost. A flood can stop and start a reading, but not cause more. */
  readonly #searched = new Set<Topic>();
  /** The searches run one by one, so that they take the memory of one. */
  readonly #searches = new KeyedQueue<"all">();
  /** The reading that `take` skips while its end is searched. Work on its older posts would delay the newest. */
  #held: bigint | undefined;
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
        this.#behind.clear();
        this.#searched.clear();
        if (failures > QUIET_FAILURES_MAX || !isRetryable(end))
          this.#report({ kind: "offline", detail: explain(end), retryInMs });
      },
      refused: (end) =>
        this.#report({ kind: isCredentialRefused(end) ? "credential-refused" : "refused", detail: explain(end) }),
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
    this.#behind.delete(reading);
    this.#backlog.drop(reading);
    this.#onRoom?.();
    this.#leave(topic);
  }

  /** Returns the next envelope. Each topic keeps its order, and the topics are served round robin. */
  take(): FeedEnvelope | undefined {
    const envelope = this.#backlog.take(this.#held);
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

  /** Returns the last envelopes of a topic that is `behind`, oldest first, or none. `take` still returns them later. */
  newest(reading: bigint): Promise<readonly FeedEnvelope[]> {
    return this.#searches.run("all", () => this.#search(reading));
  }

  /** Whether the connection is up, and every envelope that the topic is known to have was taken. */
  isReadToHead(reading: bigint): boolean {
    const topic = this.#topics.get(reading);
    return topic !== undefined && this.#interest.isAtHead(topic) && !this.#backlog.has(reading);
  }

  /** A stream can lag, or die unnoticed. This subscribes to each topic again, so `isReadToHead` waits for all that the backend has now. */
  refreshHeads(): void {
    for (const { topic, after } of this.#interest.positions()) {
      this.#interest.remove(topic);
      this.#interest.add(topic, after);
    }
    this.#reader.topicsChanged();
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

  async #ask<Response>(rpc: Rpc<object, Response>, options: UnaryOptions): Promise<Response> {
    const early = this.#early.get(rpc) as Promise<Response | undefined> | undefined;
    this.#early.delete(rpc);
    return (early && (await abortable(early, options.signal))) ?? callOnce(this.#connection, rpc, {}, options);
  }

  async #search(reading: bigint): Promise<readonly FeedEnvelope[]> {
    const topic = this.#topics.get(reading);
    const head = this.#behind.get(reading);
    if (topic === undefined || head === undefined || this.#searched.has(topic) || this.isReadToHead(reading)) return [];
    this.#searched.add(topic);
    const instance = this.#instance;
    const { signal } = this.#closed;
    this.#held = reading;
    const cancelTimer = startTimer(() => this.#release(reading), HOLD_MS);
    try {
      const newest = await findNewest(this.#backlog.queued(reading), head, async (after) => {
        // The engine stops reading a topic whose writer has caused too many downloads.
        if (!this.#topics.has(reading)) return { envelopes: [], hasMore: false };
        const limit = Math.min(NEWEST_PAGE_MAX, (await this.#readLimits(signal)).maxQueryLimit);
        const queries = [cursorToWire({ topic, after })];
        const { envelopes, hasMore } = await callOnce(this.#connection, QUERY, { queries, limit }, { signal });
        return { envelopes: envelopes.map((stored) => this.#envelopeOf(stored, reading)), hasMore };
      });
      return instance === this.#instance ? newest : [];
    } catch (thrown) {
      // Expected: a lost connection, a rate limit, or an answer that is too large. The stream brings the same envelopes.
      if (thrown instanceof CallFailure && (isRetryable(thrown.end) || thrown.end.code === "out-of-range")) return [];
      throw thrown;
    } finally {
      cancelTimer();
      // The engine must get the result first.
      void nextTask().then(() => this.#release(reading));
    }
  }

  #release(reading: bigint): void {
    if (this.#held === reading) this.#held = undefined;
    if (this.#backlog.has(reading)) this.#report({ kind: "readable" });
  }

  #rewind(): void {
    this.#behind.clear();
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
    const mayBeIdle = this.#backlog.isEmpty || this.#held !== undefined;
    const behind: bigint[] = [];
    for (const { stored, registration } of received) {
      const { topic, head = 0n } = registration;
      const reading = this.#readings.get(topic);
      if (reading === undefined || !this.#interest.has(topic)) continue;
      if (!this.#backlog.push(this.#envelopeOf(stored, reading))) this.#leave(topic);
      const isBehind = stored.meta.sequenceId <= head && this.#backlog.bytesOf(reading) >= BEHIND_BYTES;
      if (!isBehind || this.#behind.has(reading)) continue;
      this.#behind.set(reading, head);
      behind.push(reading);
    }
    for (const reading of behind) this.#report({ kind: "behind", reading });
    if (mayBeIdle && !this.#backlog.isEmpty) this.#report({ kind: "readable" });
  }

  #envelopeOf({ meta: { sequenceId, serverNs }, envelope }: StoredEnvelope, reading: bigint): FeedEnvelope {
    const payload =
      envelope?.kind === "group-message" || envelope?.kind === "welcome" ? envelope.data : new Uint8Array();
    const storedMs = Number(serverNs / 1_000_000n) - this.#connection.clockOffsetMs;
    return { reading, instance: this.#instance, sequenceId, serverNs, storedMs, payload };
  }

  #report(event: FeedEvent): void {
    if (!this.#closed.signal.aborted) this.#listener(event);
  }
}
