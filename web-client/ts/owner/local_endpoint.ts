/** Runs an endpoint in this page or worker: opens the wasm module, passes requests to it and publishes its events. */
import { abortable, whenAborted } from "../util/abort.js";
import { Broadcast } from "../util/broadcast.js";
import type { Handle, Observer } from "../conclave_web_client.js";
import { CoreTransport } from "./core_transport.js";
import { Deferred } from "../util/deferred.js";
import { listAgents } from "./directory.js";
import { fetchTimestamp } from "../api/ending.js";
import type { Operation, RawDelivery, ResultOf, Watcher } from "../tabs/endpoint_client.js";
import { ConclaveError, fromCore, OpenError, throwFromCore } from "../errors.js";
import type { ConnectionEvent, EndpointEvent } from "../events.js";
import { hostOf } from "../host/select.js";
import { KnownKeys } from "../host/keys/known_keys.js";
import { BEGIN, LiveState } from "../tabs/live_state.js";
import { nextTask } from "../util/pause.js";
import type { Policy } from "../api/requests.js";
import { StorageUse } from "./storage_use.js";
import { loadStoreCore } from "../api/store.js";
import { localCheck } from "./stored_evidence/checker.js";
import { EvidencePool, type StartThreads } from "./stored_evidence/pool.js";
import type { TabOptions } from "../tabs/tab_client.js";
import type { Connection } from "../transport/connection.js";
import type { AgentAddress, OpenOptions } from "../types.js";

/** How often a closing endpoint looks whether its outbox is empty. */
const DRAIN_POLL_MS = 10;

/** The checked options of an endpoint. They can be posted to a worker. */
export interface EndpointSettings {
  readonly url: string;
  readonly name: string;
  /** A thumbprint URI, or a key as its canonical JSON. */
  readonly registryKey: string | undefined;
  /** The thumbprint URI of that key. */
  readonly thumbprint: string | undefined;
  readonly admissionToken: string | undefined;
  readonly store: string;
  readonly isShared: boolean;
  readonly policy: Policy;
  readonly wasm: OpenOptions["wasm"];
}

/** The options of a tab that runs the endpoint itself whenever it owns the store. */
export function tabOptions(
  settings: EndpointSettings,
  connection: Connection,
  onOpening: OpenOptions["onOpening"],
  startThreads?: StartThreads,
): TabOptions {
  const { name, thumbprint, store, isShared, wasm } = settings;
  const run = async (signal: AbortSignal): Promise<LocalEndpoint> => {
    const module = await abortable(loadStoreCore(wasm), signal);
    const pool = new EvidencePool(localCheck(), startThreads);
    const events = new EventHub(store, onOpening, pool);
    const transport = new CoreTransport(connection);
    // Not raced against the signal: the module stops itself, and has closed the store when this rejects.
    const opening = module.open(
      { ...settings, vault: hostOf(store).vault(store) },
      transport,
      events,
      whenAborted(signal),
    );
    opening.then(() => events.ended.promise).then(transport.close, transport.close);
    return new LocalEndpoint(
      await opening.finally(() => pool.close()).catch(throwFromCore),
      events,
      transport.connection,
    );
  };
  return { store, agent: { name, registryKey: thumbprint }, isShared, run };
}

/** An endpoint that runs in this page or worker. */
export class LocalEndpoint {
  /** Resolves when the endpoint has ended, with the failure that ended it if there was one. */
  readonly closed: Promise<ConclaveError | undefined>;
  readonly #pending = new Set<Promise<unknown>>();
  readonly #handle: Handle;
  readonly #events: EventHub;
  readonly #connection: Connection;

  constructor(handle: Handle, events: EventHub, connection: Connection) {
    this.closed = events.ended.promise;
    this.#handle = handle;
    this.#events = events;
    this.#connection = connection;
  }

  /** Runs a request of any tab. Rejects with a typed error, or with the signal's reason. */
  request(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    const result = abortable(this.#dispatch(operation, args, signal), signal).catch((thrown: unknown) => {
      const error = fromCore(thrown);
      if (error instanceof ConclaveError) this.#events.storage.failed(error);
      throw error;
    });
    this.#pending.add(result);
    const forget = (): void => void this.#pending.delete(result);
    result.then(forget, forget);
    return result;
  }

  /** Resolves when every request has settled. An endpoint that has ended settles them all. */
  answered(): Promise<unknown> {
    return Promise.allSettled(this.#pending);
  }

  /** Returns a function that stops watching. */
  watch(watcher: Watcher): () => void {
    watcher([BEGIN, ...this.#events.live.current()]);
    this.#events.watchers.add(watcher);
    return () => this.#events.watchers.delete(watcher);
  }

  /** Resolves when the store is closed. */
  async close(): Promise<void> {
    await this.#handle.close();
    await this.closed;
  }

  /** Returns `undefined` if the signal aborts or the endpoint ends first. */
  async #awaitDelivery(from: number, signal: AbortSignal | undefined): Promise<RawDelivery | undefined> {
    for await (const _ of this.#events.deliveries.subscribe([true], signal)) {
      const delivery = this.#handle.peek(from);
      if (delivery !== undefined) return delivery;
    }
    return undefined;
  }

  /** Resolves when the outbox is empty, or cannot be sent. */
  async #drain(signal: AbortSignal | undefined): Promise<void> {
    while (
      signal?.aborted !== true &&
      this.#events.live.state().connection.state !== "offline" &&
      (await this.#handle.unsent()) > 0
    ) {
      await new Promise((resolve) => setTimeout(resolve, DRAIN_POLL_MS));
    }
  }

  async #dispatch(operation: string, args: readonly unknown[], signal: AbortSignal | undefined): Promise<unknown> {
    const handle = this.#handle;
    const { counters } = this.#connection;
    // Arguments may come from another tab, and the module's glue does not check their types.
    const text = (index: number): string => String(args[index]);
    const handlers: { [O in Operation]: () => ResultOf<O> | Promise<ResultOf<O>> } = {
      send: () => handle.send(text(0), text(1), text(2), signal),
      peek: () => (args[1] === true ? this.#awaitDelivery(Number(args[0]), signal) : handle.peek(Number(args[0]))),
      agents: () => listAgents(this.#connection, text(0), signal),
      drain: () => this.#drain(signal),
      subscribe: () => handle.subscribe(),
      next: () => handle.next_delivery(Number(args[0])),
      unsubscribe: () => handle.unsubscribe(Number(args[0])),
      acknowledge: () => handle.acknowledge(text(0)),
      history: () => handle.history(text(0), text(1)),
      signHead: () => handle.sign_head(text(0), Number(args[1]), Number(args[2])),
      timestamp: () => fetchTimestamp(this.#connection, text(0), (line) => handle.is_timestamp(line), signal),
      requests: () => handle.requests(),
      contacts: () => handle.contacts(),
      preview: () => handle.preview(text(0)),
      choose: () => handle.choose(text(0), text(1)),
      conversations: () => handle.conversations(),
      isRegistered: () => handle.is_registered(text(0)),
      registryKey: () => handle.registry_key(),
      checkRegistryKey: () => handle.check_registry_key(text(0)),
      safetyNumber: () => handle.pin_key(text(1)).then(() => this.#events.keys.safetyNumber(text(0), text(1))),
      retire: () => handle.retire(text(0)),
      statistics: () => counters.get(),
      clearStatistics: () => counters.clear(),
      wake: () => handle.wake(),
    };
    if (Object.hasOwn(handlers, operation)) return handlers[operation as Operation]();
    throw new OpenError(
      "incompatible-owner",
      `the tab that owns this store runs a release without the operation ${operation}`,
    );
  }
}

/** A change of the connection, as the module reports it. */
interface ConnectionChange {
  readonly state: ConnectionEvent["state"];
  readonly detail?: string | null;
  readonly retryInMs?: number;
}

/** Receives the module's events, keeps the latest of each subject, and passes them to the watchers. */
class EventHub implements Observer {
  readonly watchers = new Set<Watcher>();
  readonly ended = new Deferred<ConclaveError | undefined>();
  readonly live = new LiveState();
  readonly storage: StorageUse;
  /** Wakes the requests that wait for a delivery. */
  readonly deliveries = new Broadcast<true>();
  readonly keys = new KnownKeys();
  readonly nextTask = nextTask;
  readonly checkEvidence: Observer["checkEvidence"];
  readonly opening: Observer["opening"];

  constructor(store: string, onOpening: OpenOptions["onOpening"], pool: EvidencePool) {
    this.checkEvidence = (batch) => pool.check(batch);
    this.storage = new StorageUse(store, (event) => this.#emit(event));
    this.opening = (progress) => onOpening?.(progress);
    this.#emitConnection({ state: "connecting" }, undefined);
    void this.storage.refresh();
  }

  progress(event: EndpointEvent): void {
    if (event.kind === "connection") this.#emitConnection(event, this.live.state().connection);
    else this.#emit(event);
    if (event.kind !== "post" || event.stage !== "certified") return;
    for (const full of this.live.current()) {
      if (full.kind === "member-full" && full.address === event.address) this.#emit({ ...full, isFull: false });
    }
  }

  delivered(): void {
    this.deliveries.publish(true);
  }

  stored(transitions: number): void {
    this.storage.stored(transitions);
  }

  key(address: AgentAddress, thumbprint: string): void {
    const change = this.keys.add(address, thumbprint);
    if (change !== undefined) this.#emit(change);
  }

  closed(failure: unknown): void {
    const error = fromCore(failure) as ConclaveError | undefined;
    if (error !== undefined) this.storage.failed(error);
    this.ended.resolve(error);
    this.deliveries.end();
  }

  #emitConnection({ state, detail = null, retryInMs }: ConnectionChange, before: ConnectionEvent | undefined): void {
    const now = Date.now();
    const since = before?.state === state ? before.since : now;
    this.#emit({
      kind: "connection",
      state,
      since,
      detail,
      nextAttemptAt: retryInMs === undefined ? null : now + retryInMs,
    });
  }

  #emit(event: EndpointEvent): void {
    const events = this.live.take(event);
    for (const watcher of this.watchers) watcher(events);
  }
}
