import { fromCore } from "../core_errors.js";
import { KnownKeys } from "../host/keys/known_keys.js";
import { LiveState } from "../tabs/live_state.js";
import { Broadcast } from "../util/broadcast.js";
import { Deferred } from "../util/deferred.js";
import { nextTask } from "../util/pause.js";
import { StorageUse } from "./storage_use.js";
/** Keeps the latest event of each subject, and passes every event to the watchers. */
export class EventHub {
  watchers = new Set();
  ended = new Deferred();
  live = new LiveState();
  storage;
  /** Wakes the requests that wait for a delivery. */
  deliveries = new Broadcast();
  keys = new KnownKeys();
  nextTask = nextTask;
  startCheckers;
  checkRecords;
  opening;
  /** Set by the part that follows the topics with push subscriptions. */
  topicsChanged = () => undefined;
  #connection;
  constructor(host, store, onOpening, pool) {
    this.startCheckers = () => pool.start();
    this.checkRecords = (batch) => pool.check(batch);
    this.storage = new StorageUse(host, store, (event) => this.#emit(event));
    this.opening = (progress) => onOpening?.(progress);
    this.#emitConnection("connecting");
    void this.storage.refresh();
  }
  progress(event) {
    this.#emit(event);
    if (event.kind !== "post" || event.stage !== "certified") return;
    for (const full of this.live.current()) {
      if (full.kind === "member-full" && full.address === event.address) this.#emit({ ...full, isFull: false });
    }
  }
  online() {
    this.#emitConnection("online");
  }
  offline(detail, retryInMs) {
    this.#emitConnection("offline", detail, retryInMs);
  }
  retired() {
    this.#emitConnection("offline", "this device is retired", undefined, { isRetired: true });
  }
  delivered() {
    this.deliveries.publish(true);
  }
  changed(change) {
    for (const watcher of this.watchers) watcher([{ kind: "change", change }]);
  }
  stored(transitions) {
    this.storage.stored(transitions);
  }
  key(address, thumbprint) {
    const change = this.keys.add(address, thumbprint);
    if (change !== undefined) this.#emit(change);
  }
  closed(failure) {
    const error = fromCore(failure);
    if (error !== undefined) this.storage.failed(error);
    this.ended.resolve(error);
    this.deliveries.end();
  }
  #emitConnection(state, detail = null, retryInMs, more) {
    const now = Date.now();
    const before = this.#connection;
    if (before?.isRetired) return;
    const since = before?.state === state ? before.since : now;
    const nextAttemptAt = retryInMs === undefined ? null : now + retryInMs;
    this.#connection = { kind: "connection", state, since, detail, nextAttemptAt, ...more };
    this.#emit(this.#connection);
  }
  #emit(event) {
    const events = this.live.take(event);
    for (const watcher of this.watchers) watcher(events);
  }
}
