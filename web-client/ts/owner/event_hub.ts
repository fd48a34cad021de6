/**
 * Receives the wasm module's callbacks, which are declared in `src/event_observer.rs`, and forwards them as events. The
 * engine runs in only one tab, but every tab and the log need to know what it is doing.
 */
import { GROUP_CHOICE_PREFIX } from "../rules/conversation_keys.js";
import type { ConnectionEvent, StoreChange } from "../rules/events.js";
import { stripQuotedInput } from "../rules/log/line.js";
import type { Log } from "../rules/log/log.js";
import { deserializeError } from "../wasm/core_errors.js";
import { ConclaveError } from "../rules/errors.js";
import type { Database, StorageHost } from "../hosts/host.js";
import { KnownAgentKeys } from "../hosts/keys/known_keys.js";
import type { RawEvent, RawPostEvent, ViewEvent, EventWatcher } from "./raw_events.js";
import { LiveStateCache } from "./live_state_cache.js";
import type { EarlyReadHandle } from "../conclave_web_client.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { Broadcast } from "../rules/util/broadcast.js";
import { Deferred } from "../rules/util/deferred.js";
import { nextTask } from "../time/yield.js";
import { type EarlyReadAccess, EarlyReadServer, type OpeningListener } from "./early_read_server.js";
import { CheckpointBacklog } from "./checkpoints/rules/backlog.js";
import { StorageUseMonitor } from "./storage_use.js";

/**
 * Keeps the latest event for each subject (such as the connection, a conversation or a post), and forwards every event
 * to the watchers.
 */
export class EventHub {
  readonly watchers = new Set<EventWatcher>();
  readonly viewListeners = new Set<(event: ViewEvent) => void>();
  readonly ended = new Deferred<ConclaveError | undefined>();
  /** The error that ended the endpoint, if any. This is the value of `ended`, for code that cannot await it. */
  failure: ConclaveError | undefined;
  readonly live = new LiveStateCache<RawPostEvent>();
  readonly storage: StorageUseMonitor;
  /** The log of the tab that runs the engine. Each tab subscribes to it. */
  readonly log: Log;
  /** Wakes the calls that are waiting for a delivery. */
  readonly deliveries = new Broadcast<true>();
  readonly keys = new KnownAgentKeys();
  /**
   * Called by the wasm module to yield to the event loop. The module also calls `opening`, to report its start-up
   * progress.
   */
  readonly nextTask = nextTask;
  readonly opening: OpeningListener<EarlyReadAccess>;
  /** Returns whether the wasm module should call `onStoreReadable` to allow reads while the store is being verified. */
  readonly wantsEarlyReads: () => boolean;
  /** Called when the set of topics that need a push subscription may have changed. Set by `PushReconciler`. */
  topicsChanged: () => void = () => undefined;
  /** The conversations that need a checkpoint. The wasm module reports the first ones while it is still opening. */
  readonly checkpoints = new CheckpointBacklog();
  /** Called when a checkpoint may have become due or possible. Set by `Checkpointer`. */
  checkpointsDue: () => void = () => undefined;
  /** Present in a Durable Object, whose engine loads conversations on demand. */
  readonly #lazy: StorageHost["lazy"];
  #connection: ConnectionEvent | undefined;
  #earlyReads: EarlyReadServer | undefined;

  constructor(
    host: StorageHost,
    store: string,
    onOpening: OpeningListener<EarlyReadAccess> | undefined,
    log: Log,
    readsEarly = false,
  ) {
    this.log = log;
    this.#lazy = host.lazy;
    this.storage = new StorageUseMonitor(host, store, (event) => this.#emit(event));
    this.opening = (progress) => onOpening?.(progress);
    this.wantsEarlyReads = () => readsEarly;
    this.#emitConnection("connecting");
    void this.storage.refresh();
  }

  /** Whether anything listens for `ViewEvent`s. The wasm module produces none otherwise. */
  get hasViews(): boolean {
    return this.viewListeners.size > 0;
  }

  get isOnline(): boolean {
    return this.#connection?.state === "online";
  }

  onStoreReadable(name: string, posts: EarlyReadAccess["posts"], database: Database, handle: EarlyReadHandle): void {
    const reads = (this.#earlyReads = new EarlyReadServer(database, handle));
    this.opening({ phase: "readable", name, posts, read: (call) => reads.read(call) });
  }

  yieldToReads(): Promise<void> {
    return this.#earlyReads?.yieldToReads() ?? nextTask();
  }

  /**
   * Forwards an event to the watchers. The wasm module first reports each change to a post without its content, which
   * is copied from the post's previous event. If there is none with the same hash, this forwards nothing and returns
   * `false`, and the module repeats the event with the content.
   */
  onEvent(event: RawEvent | Omit<RawPostEvent, "content">): boolean {
    if (event.kind !== "post") {
      this.#emit(event);
      return true;
    }
    const content = "content" in event ? event.content : this.live.latestForPost(event)?.content;
    if (content === undefined) return false;
    this.#emit({ ...event, content });
    if (event.stage !== "certified") return true;
    // Once a post is certified, clear any warnings that a member of its conversation is out of storage.
    for (const full of this.live.currentEvents()) {
      if (full.kind === "member-full" && full.address === event.address) this.#emit({ ...full, isFull: false });
    }
    return true;
  }

  onOnline(): void {
    this.#emitConnection("online");
    this.checkpointsDue();
  }

  onOffline(detail: string, retryInMs: number): void {
    this.#emitConnection("offline", { reason: "network", detail }, retryInMs);
  }

  onRetired(): void {
    this.#emitConnection("offline", { reason: "retired", detail: "this device is retired" });
  }

  onHistoryLength(address: Address, posts: number, hasGrown: boolean): void {
    this.checkpoints.onLength(address, posts, hasGrown);
    this.checkpointsDue();
  }

  onDeliveriesAvailable(): void {
    this.deliveries.publish(true);
  }

  onArrivalStored(address: Address, hash: string, at: number): void {
    this.#notifyViews({ address, stored: "arrival", hash, at });
  }

  onRecordStored(address: Address, position: number, entry: string | undefined): void {
    this.#notifyViews({ address, stored: "record", position, entry });
  }

  onDeliveryStored(address: Address, id: string, sequence: number, author: AgentAddress, hash: string): void {
    this.#notifyViews({ address, stored: "delivery", id, sequence, author, hash });
  }

  onInvited(address: Address): void {
    this.#notifyViews({ address, stored: "invitation" });
  }

  onStoreChange(change: StoreChange): void {
    this.#emit(change);
    if (change.kind === "value" && change.key.startsWith(GROUP_CHOICE_PREFIX)) this.topicsChanged();
  }

  onTransitionsCommitted(transitions: number): void {
    this.storage.countTransitions(transitions);
  }

  onAgentKeySeen(address: AgentAddress, thumbprint: string): void {
    const change = this.keys.add(address, thumbprint);
    if (change !== undefined) this.#emit(change);
  }

  onUnloaded(address: string): void {
    const event = { kind: "unloaded", address } as const;
    this.live.apply(event);
    for (const watcher of this.watchers) watcher([event]);
  }

  onQuarantined(address: string, damage: string | undefined): void {
    const why = damage ?? "the object was reset on every attempt to load it";
    const code = damage === undefined ? "resource-exhausted" : "corrupt";
    this.#lazy?.onError(new ConclaveError(code, `the conversation ${address} is quarantined for a day: ${why}`));
  }

  logsIgnored(): boolean {
    return this.log.isEnabled("debug");
  }

  logIgnored(conversation: string | undefined, sequence: string, reason: string): void {
    const message = conversation === undefined ? "invitation ignored" : "message ignored";
    this.log.debug(message, { conversation, sequence, reason: stripQuotedInput(reason) });
  }

  logPublishFailure(reason: string): void {
    this.log.debug("publish failed", { reason });
  }

  logFullCheck(reason: string): void {
    this.log.info("verifying every stored signature", { reason: stripQuotedInput(reason) });
  }

  logFailure(work: string, failure: unknown): void {
    this.log.logFailure(work, deserializeError(failure));
  }

  onClosed(failure: unknown): void {
    this.failure = deserializeError(failure) as ConclaveError | undefined;
    if (this.failure !== undefined) this.storage.onFailure(this.failure);
    this.ended.resolve(this.failure);
    this.deliveries.end();
  }

  #emitConnection(
    state: ConnectionEvent["state"],
    cause: Pick<ConnectionEvent, "reason" | "detail"> = { detail: null },
    retryInMs?: number,
  ): void {
    const now = Date.now();
    const before = this.#connection;
    if (before?.reason === "retired") return;
    const since = before?.state === state ? before.since : now;
    const nextAttemptAt = retryInMs === undefined ? null : now + retryInMs;
    this.#connection = { kind: "connection", state, since, nextAttemptAt, ...cause };
    this.#emit(this.#connection);
  }

  #notifyViews(event: ViewEvent): void {
    for (const listener of this.viewListeners) listener(event);
  }

  #emit(event: RawEvent): void {
    const events = this.live.apply(event);
    for (const watcher of this.watchers) watcher(events);
  }
}
