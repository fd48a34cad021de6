/**
 * Connects this tab to the owner of a store, and runs the endpoint when this tab becomes the owner. Start at `#enter`.
 *
 * This is leader election: the owner is the tab that holds the store's lock. Every tab queues for the lock, so the host picks the next
 * owner as soon as the current one closes or crashes. Tabs then resend their unanswered calls. That is safe: posts carry their id,
 * acknowledgments are idempotent, and the subscription skips repeated deliveries.
 *
 * An owner whose database has a passing fault takes the same path: it leaves as if it had crashed, and queues again. See `#restart`.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { RoleEvent } from "../../rules/events.js";
import type { Log } from "../../rules/log/log.js";
import type { Level } from "../../rules/log/logger.js";
import type { Channel, Host, Peers } from "../host/host.js";
import { isPlatform } from "../host/select.js";
import type { ArgumentsOf, LocalEndpoint, Operation, ResultOf } from "../owner/local_endpoint.js";
import { abortable, whenAborted } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { RestartLimit } from "../../rules/util/restart_limit.js";
import { settlementOf } from "../../rules/util/settlement.js";
import type { EndpointClient, Subscription } from "./endpoint_client.js";
import type { Watcher } from "../owner/messages.js";
import { startTimer } from "../time/timer.js";
import { locked } from "../host/lock.js";
import { onResume, onSuspend } from "../host/page_lifecycle.js";
import { type ForeignMessage, type OwnerState, parse, type TabMessage, TABS_MAX, withVersion } from "./protocol.js";
import { alreadyListening, Ended } from "./call_errors.js";
import { CallQueue } from "./call_queue.js";
import { RpcClient } from "./rpc_client.js";
import { RpcServer } from "./rpc_server.js";
import { TabSubscription } from "./subscription.js";
import type { RunningWorker } from "./worker_host.js";

/** How long a tab waits for the first message from the store's owner. */
const OWNER_WAIT_MS = 10_000;

/** How long a tab that does not share waits for the lock. After a reload, the old page may still hold it. */
const LOCK_WAIT_MS = 1500;

/** The reason for leaving a store only until the page resumes, or until a restart. */
const SUSPENDED = Symbol("the page is suspended");

/**
 * The clients of each host that have not ended. After a hot reload, several have one store. The map is weak, because a Durable Object
 * that is reset never ends its client.
 */
const clients = new WeakMap<Host, Set<TabClient>>();

/** How a tab joins a store. */
export interface TabOptions {
  readonly host: Host;
  /** The store's name. */
  readonly store: string;
  readonly agent: AgentIdentity;
  /** Whether other tabs may attach to this one, and this one to others. */
  readonly isShared: boolean;
  readonly log: Log;
  /** Runs the endpoint in this context. Called with the store's lock held. */
  readonly run: (signal: AbortSignal) => Promise<LocalEndpoint>;
  /** Starts a worker that queues for the lock in place of this context. Gives `undefined` if no worker can run. */
  readonly startWorker?: ((signal: AbortSignal) => Promise<RunningWorker | undefined>) | undefined;
}

/** The settings that all tabs of a store must agree on. */
export interface AgentIdentity {
  readonly name: string;
  /** The fingerprint of the Registry's key, where it was given. */
  readonly registryKey?: string | undefined;
}

/** The state that exists while this tab is the owner. */
interface Ownership {
  readonly endpoint: LocalEndpoint;
  readonly server: RpcServer;
  /** Treats the endpoint as ended when closing it has failed. */
  readonly giveUp: (reason: unknown) => void;
}

export class TabClient implements EndpointClient {
  readonly #closed = new Deferred<ConclaveError | undefined>();
  readonly closed = this.#closed.promise;
  readonly log: Log;
  #ended: Ended | undefined;
  readonly #options: TabOptions;
  readonly #peers: Peers;
  /** The clients of the same host, including this one. */
  readonly #neighbours: Set<TabClient>;
  readonly #channel: Channel;
  #rpc: RpcClient | undefined;
  #connected = new Deferred<RpcClient>();
  readonly #calls = new CallQueue();
  /** Aborts this tab's wait for the lock, its connection to the owner, and its opening of the endpoint. */
  #presence = new AbortController();
  /** Settles when all work under `#presence` has stopped. */
  #left: Promise<unknown> = Promise.resolve();
  /** Identifies this tab's period of ownership. Set while it holds the store's lock. */
  #epoch: string | undefined;
  #ownership: Ownership | undefined;
  /** The connected tabs, each with a function that closes its session. */
  readonly #attached = new Map<string, () => void>();
  /** The watchers, each with a function that ends its watch at the owner. */
  readonly #watchers = new Map<Watcher, { readonly logLevels: readonly Level[]; stop: () => void }>();
  #role: RoleEvent["role"] = "waiting";
  #subscription: TabSubscription | undefined;
  /** Looks for the owner. */
  #sendHello: () => void = () => undefined;
  /** Stops the timer that limits the wait for an owner. */
  #stopOwnerTimer: () => void = () => undefined;
  readonly #restarts = new RestartLimit();
  #cancelRestart: () => void = () => undefined;
  /** Whether this tab has ever been connected to an owner. */
  #wasOpen = false;
  readonly #stopWatchingPage: readonly (() => void)[];

  private constructor(options: TabOptions) {
    const { host, store } = options;
    this.#options = options;
    this.log = options.log;
    this.#peers = host.peers(store);
    this.#channel = this.#peers.channel(undefined, (data) => this.#onStoreMessage(parse(data)));
    this.#stopWatchingPage = isPlatform(host) ? [onSuspend(() => this.#suspend()), onResume(() => this.#resume())] : [];
    this.#neighbours = (clients.get(host) ?? new Set()).add(this);
    clients.set(host, this.#neighbours);
  }

  /**
   * Becomes the owner or connects to it. If `signal` aborts, releases everything and rejects with the signal's reason.
   *
   * @throws {@link ConclaveError}.
   */
  static async open(options: TabOptions, signal: AbortSignal | undefined): Promise<TabClient> {
    const client = new TabClient(options);
    client.#enter();
    try {
      await abortable(client.#connected.promise, signal);
    } catch (thrown) {
      await client.close();
      throw thrown instanceof Ended ? thrown.failure : thrown;
    }
    return client;
  }

  async call<O extends Operation>(operation: O, args: ArgumentsOf<O>, signal?: AbortSignal): Promise<ResultOf<O>> {
    const result = await this.#calls.call(operation, args, signal);
    if (operation === "acknowledge") this.#subscription?.forget(String(args[0]));
    return result as ResultOf<O>;
  }

  subscribe(takesOver: boolean): Subscription {
    if (takesOver) {
      // These loops end and do not pause: code that a hot reload has replaced must never run again.
      for (const client of this.#neighbours)
        if (client.#options.store === this.#options.store)
          client.#subscription?.cancel().catch(this.log.onFailure("unsubscribing"));
    } else if (this.#subscription !== undefined) throw alreadyListening();
    const subscription = new TabSubscription(
      () => this.#connected.promise,
      () => {
        if (this.#subscription === subscription) this.#subscription = undefined;
      },
      // The time tells every later owner which reader is the newest.
      takesOver ? Date.now() : undefined,
    );
    this.#subscription = subscription;
    return subscription;
  }

  watch(watcher: Watcher, logLevels: readonly Level[] = []): () => void {
    watcher([{ kind: "role", role: this.#role }]);
    this.#watchers.set(watcher, { logLevels, stop: this.#rpc?.watch(watcher, logLevels) ?? nothing });
    return () => {
      this.#watchers.get(watcher)?.stop();
      this.#watchers.delete(watcher);
    };
  }

  async close(): Promise<void> {
    try {
      await this.#leave();
    } finally {
      this.#end(undefined);
    }
  }

  /** Leaves the store. The locks, the worker and the database are released in the same event; see `page_lifecycle.ts`. */
  #suspend(): void {
    this.#disconnect();
    // Expected: a failure to close, which `#leave` has already passed to `giveUp`.
    this.#leave(SUSPENDED).catch(nothing);
    // The endpoint may finish closing only after the page has resumed. It must not speak as the owner then.
    this.#epoch = undefined;
  }

  #resume(): void {
    if (this.#presence.signal.reason === SUSPENDED) this.#enter();
  }

  /** Leaves the store and enters it again, unless that has happened too often. The calls wait meanwhile, and none sees the fault. */
  #restart(reason: string): boolean {
    const delayMs = this.#restarts.failed(Date.now());
    if (delayMs === undefined) return false;
    this.log.warn("reopening the store", { reason });
    this.#suspend();
    this.#cancelRestart = startTimer(() => this.#resume(), delayMs);
    return true;
  }

  #enter(): void {
    const { signal } = (this.#presence = new AbortController());
    const fail = (failure: unknown): void => {
      if (!signal.aborted) this.#end(failure as ConclaveError);
    };
    this.#left = this.#left.then(() => {
      const worker = Promise.resolve(this.#options.startWorker?.(signal));
      return Promise.all([this.#attach(worker, signal).catch(fail), this.#queueForLock(worker, signal).catch(fail)]);
    });
  }

  /** Leaves the store and its owner. Resolves when this tab has released its locks. */
  async #leave(reason?: typeof SUSPENDED): Promise<void> {
    this.#cancelRestart();
    this.#presence.abort(reason);
    const ownership = this.#ownership;
    if (ownership === undefined) return void (await this.#left);
    this.#stopServing();
    try {
      await ownership.endpoint.close();
    } catch (thrown) {
      ownership.giveUp(thrown);
      throw thrown;
    } finally {
      await this.#left;
    }
  }

  /** Opens this tab's own channel and looks for the owner. */
  async #attach(starting: Promise<RunningWorker | undefined>, signal: AbortSignal): Promise<void> {
    const { isShared } = this.#options;
    const tab = crypto.randomUUID();
    // Enter before contacting the owner, which would otherwise take this tab for gone.
    const release = await this.#peers.enter(tab, signal);
    const channel = this.#peers.channel(tab, (data) => this.#onOwnerMessage(channel, parse(data)));
    // A worker has its own timeout. Until it starts, the store may have no owner.
    const stopped = new Deferred();
    this.#stopOwnerTimer = stopped.resolve;
    // Expected: the worker's failure, with which `#queueForLock` ends this client.
    starting.then(async (worker) => {
      if (worker !== undefined) return;
      const wait = setTimeout(() => this.#end(locked()), isShared ? OWNER_WAIT_MS : LOCK_WAIT_MS);
      await stopped.promise;
      clearTimeout(wait);
    }, nothing);
    this.#sendHello = () => {
      if (isShared) this.#channel.postMessage(withVersion({ kind: "hello", tab }));
    };
    this.#sendHello();
    await whenAborted(signal);
    this.#sendHello = nothing;
    this.#stopOwnerTimer();
    if (this.#rpc !== undefined && this.#epoch === undefined) {
      channel.postMessage(withVersion({ kind: "bye", epoch: this.#rpc.epoch }));
      this.#disconnect();
    }
    channel.close();
    release();
  }

  /** Waits for the store's lock, then runs the endpoint. */
  async #queueForLock(starting: Promise<RunningWorker | undefined>, signal: AbortSignal): Promise<void> {
    const worker = await starting;
    // Queue only when the worker has died. A failing worker frees the lock too, and taking over would hide its failure.
    if (worker !== undefined) {
      await abortable(worker.ended, signal).catch(async (thrown: unknown) => {
        await worker.close();
        throw thrown;
      });
      void worker.close();
    }
    const release = await this.#peers.own(signal, () => this.#disconnect());
    try {
      await this.#runAsOwner(signal);
    } finally {
      this.#epoch = undefined;
      this.#disconnect();
      release();
    }
  }

  async #runAsOwner(signal: AbortSignal): Promise<void> {
    const epoch = crypto.randomUUID();
    this.#stopOwnerTimer();
    this.#disconnect();
    this.#epoch = epoch;
    this.#announce("opening");
    this.#peers.onFault?.(signal, (reason) => this.#restart(reason));
    if (this.#wasOpen && this.#peers.onFault) await requireStore(this.#options);
    const endpoint = await this.#options.run(signal);
    // The tab left while the endpoint was still opening.
    if (signal.aborted) return endpoint.close();
    this.#restarts.started(Date.now());
    const server = new RpcServer(endpoint, epoch, () => this.#peers.flush());
    const { promise: givenUp, reject: giveUp } = new Deferred<never>();
    this.#ownership = { endpoint, server, giveUp };
    const own = server.accept((message) => rpc.receive(message));
    const rpc = new RpcClient(epoch, own.receive);
    this.#connect(rpc);
    this.#announce("open");
    // Wait for the endpoint's last answers: only they show whether a pending post was recorded.
    const ended = endpoint.closed.then(async (failure) => {
      this.#stopServing();
      await endpoint.answered();
      return failure;
    });
    const failure = await Promise.race([ended, givenUp]);
    // A suspension interrupts the endpoint's writes. That failure is not the store's.
    if (!signal.aborted || (failure !== undefined && signal.reason !== SUSPENDED)) this.#end(failure);
  }

  /** Closes all sessions, and announces that the tabs must wait for the next owner. */
  #stopServing(): void {
    this.#ownership = undefined;
    for (const release of [...this.#attached.values()]) release();
    this.#announce("leaving");
  }

  #end(failure: ConclaveError | undefined): void {
    if (this.#ended !== undefined) return;
    this.#ended = new Ended(failure);
    this.#cancelRestart();
    this.#presence.abort();
    this.#channel.close();
    this.#disconnect();
    this.#connected.reject(this.#ended);
    this.#calls.end(this.#ended);
    for (const stop of this.#stopWatchingPage) stop();
    this.#neighbours.delete(this);
    this.#closed.resolve(failure);
  }

  #announce(state: OwnerState): void {
    if (this.#epoch !== undefined && this.#ended === undefined)
      this.#channel.postMessage(withVersion({ kind: "owner", epoch: this.#epoch, state }));
  }

  #connect(rpc: RpcClient): void {
    this.#disconnect();
    this.#rpc = rpc;
    this.#wasOpen = true;
    this.#connected.resolve(rpc);
    this.#setRole(this.#epoch === undefined ? "attached" : "owner");
    for (const [watcher, watch] of this.#watchers) watch.stop = rpc.watch(watcher, watch.logLevels);
    this.#calls.connect(rpc);
  }

  #disconnect(): void {
    const rpc = this.#rpc;
    if (rpc === undefined) return;
    this.#rpc = undefined;
    this.#connected = new Deferred<RpcClient>();
    this.#calls.disconnect();
    rpc.disconnect();
    this.#setRole("waiting");
  }

  #setRole(role: RoleEvent["role"]): void {
    this.#role = role;
    for (const watcher of this.#watchers.keys()) watcher([{ kind: "role", role }]);
  }

  /** Handles a message on the store's channel. */
  #onStoreMessage(message: TabMessage | ForeignMessage | undefined): void {
    if (typeof message === "string") {
      this.#onForeignMessage(message);
    } else if (message?.kind === "hello") {
      if (this.#ownership !== undefined) this.#acceptTab(message.tab, this.#ownership.server);
      else this.#announce("opening");
    } else if (message?.kind === "owner" && this.#epoch === undefined && this.#options.isShared) {
      this.#stopOwnerTimer();
      const isLeaving = message.state === "leaving";
      if (this.#rpc !== undefined && (this.#rpc.epoch === message.epoch) === isLeaving) this.#disconnect();
      if (message.state === "open" && this.#rpc === undefined) this.#sendHello();
    }
  }

  /** The older release gives way, so that a deploy never locks a person out until she finds her other tabs. */
  #onForeignMessage(message: ForeignMessage): void {
    const isOwner = this.#epoch !== undefined;
    if (message === "older-hello") this.#announce(this.#ownership === undefined ? "opening" : "open");
    // That owner may have missed the first `hello`. The timer of `#attach` limits the wait for it to leave.
    else if (message === "older-owner") this.#sendHello();
    else if (!isOwner) this.#end(superseded());
    else if (this.#options.isShared) void settlementOf(this.#leave()).then(() => this.#end(superseded()));
  }

  /** Handles a message from the owner on this tab's own channel. */
  #onOwnerMessage(channel: Channel, message: TabMessage | ForeignMessage | undefined): void {
    if (this.#epoch !== undefined || message === undefined) return;
    if (typeof message === "string") return this.#onForeignMessage(message);
    if (message.kind !== "welcome") {
      if ("epoch" in message && message.epoch === this.#rpc?.epoch) this.#rpc.receive(message);
      return;
    }
    this.#stopOwnerTimer();
    const refusal = this.#checkAgent(message.agent);
    if (refusal !== undefined) return this.#end(refusal);
    this.#connect(new RpcClient(message.epoch, (outgoing) => channel.postMessage(withVersion(outgoing))));
  }

  /**
   * Returns an error if this tab may not attach to the owner. `agent` is JSON, or empty if the owner does not share.
   */
  #checkAgent(agent: string): ConclaveError | undefined {
    if (agent === "") return locked();
    if (agent === TOO_MANY_TABS)
      return locked(`the tab that owns this agent's store serves ${TABS_MAX} others, as many as it can`);
    let theirs: Partial<AgentIdentity> | null;
    try {
      theirs = JSON.parse(agent) as Partial<AgentIdentity> | null;
    } catch {
      // Expected: a SyntaxError, if the message is not from this package.
      return locked();
    }
    const { name, registryKey } = this.#options.agent;
    if (theirs?.name === name && (registryKey ?? theirs.registryKey) === theirs.registryKey) return undefined;
    return new ConclaveError(
      "wrong-store",
      "another tab or process has this store open for another name, user or Registry key",
    );
  }

  /** Starts a session for a tab that sent `hello`. */
  #acceptTab(tab: string, server: RpcServer): void {
    this.#attached.get(tab)?.();
    const epoch = this.#epoch;
    if (epoch === undefined) return;
    const { agent, isShared } = this.#options;
    const channel = this.#peers.channel(tab, (data) => {
      const message = parse(data);
      if (typeof message !== "object" || !("epoch" in message) || message.epoch !== epoch) return;
      if (message.kind === "bye") release();
      else session.receive(message);
    });
    if (this.#attached.size >= TABS_MAX) {
      channel.postMessage(withVersion({ kind: "welcome", epoch, agent: TOO_MANY_TABS }));
      return channel.close();
    }
    const session = server.accept((message) => channel.postMessage(withVersion(message)));
    const gone = new AbortController();
    const release = (): void => {
      this.#attached.delete(tab);
      gone.abort();
      session.close();
      channel.close();
    };
    this.#attached.set(tab, release);
    this.#peers.onLeft(tab, gone.signal, release);
    channel.postMessage(withVersion({ kind: "welcome", epoch, agent: isShared ? JSON.stringify(agent) : "" }));
  }
}

/** Sent instead of the agent when the owner already serves `TABS_MAX` tabs. */
const TOO_MANY_TABS = "too-many-tabs";

function nothing(): void {}

/** A browser also closes a database when it clears the site's data. Opening then would put a new agent behind the old endpoint. */
async function requireStore({ host, store }: TabOptions): Promise<void> {
  const database = await host.existing(store);
  if (database === undefined) throw new ConclaveError("closed", "the store was deleted", { retryable: true });
  database.close();
}

function superseded(): ConclaveError {
  return new ConclaveError(
    "newer-schema",
    "a newer release has opened this store in another tab or process: reload this page, or update and restart this program",
  );
}
