/**
 * Connects an `Endpoint` to the engine, whichever tab runs it. Several tabs can open a store, but only the *store
 * owner* may run its endpoint. `TabClient` sends each call to the owner, and runs the endpoint itself when this tab
 * becomes the owner.
 *
 * Every tab queues for the store's lock, so the platform picks the next owner as soon as the current one closes or
 * crashes, or, in a browser, stops responding. `election.ts` tracks the phases and makes the decisions, and this class
 * carries them out. Start at `#joinStore`.
 */
import { type ConclaveError, hasCode } from "../rules/errors.js";
import type { Log } from "../rules/log/log.js";
import type { Level } from "../rules/log/logger.js";
import { abortable, whenAborted } from "../rules/util/abort.js";
import { Deferred } from "../rules/util/deferred.js";
import { RestartLimit } from "../rules/util/restart_limit.js";
import { whenSettled } from "../rules/util/when_settled.js";
import { backoffMs } from "../rules/util/time.js";
import type { Channel, StorageHost, PeerConnector } from "../hosts/host.js";
import { storeLockedError } from "../hosts/locked_error.js";
import { resetTakeoverBackoff } from "../hosts/browser/owner_watchdog.js";
import { onResume, onSuspend, onVisible } from "../hosts/browser/page_lifecycle.js";
import { isPlatformHost } from "../hosts/select_host.js";
import type { ViewChange, ViewQuery } from "../conversations/rules/served.js";
import { toWireArguments } from "../services/operations.js";
import type { StoreServices } from "../services/store_services.js";
import type { EventWatcher } from "../owner/raw_events.js";
import { EndpointEndReason, storeDeletedError } from "./call_errors.js";
import { isAlsoSentByPort, type PagePort } from "./direct_worker_port.js";
import { Election, type ElectionStep } from "./election.js";
import type { EndpointClient, DeliverySubscription } from "./endpoint_client.js";
import { StoreOwnerLink } from "./store_owner_link.js";
import { StoreOwnerSearch } from "./store_owner_search.js";
import { StoreOwnership } from "./store_ownership.js";
import { StoreMembership, SUSPENDED } from "./store_membership.js";
import { parseTabMessage, withVersion } from "./protocol.js";
import { RpcClient } from "./rpc_client.js";
import { ExclusiveSubscriptionSlot } from "./exclusive_subscription_slot.js";
import type { SharingOptions } from "./welcome_message.js";
import type { RunningWorker } from "./worker_host.js";

/** The exponential backoff between attempts to reopen while storage is full. Each attempt verifies the store again. */
const FULL_RETRY_MS = { first: 1_000, longest: 30_000 };

/** Options for joining a store from a tab. */
export interface TabOptions extends SharingOptions {
  readonly host: StorageHost;
  /** The store's name. */
  readonly store: string;
  readonly log: Log;
  /** Whether this tab was opened with `newDevices: "ask"`. */
  readonly asksAboutNewDevices: boolean;
  /** Overrides the host's `PeerConnector`. Used by a worker that has a direct port to its page. */
  readonly peers?: PeerConnector;
  /**
   * Whether running out of storage pauses the endpoint instead of ending it. It is not set in a worker: the worker's
   * `TabClient` ends, and the one in its page pauses instead.
   */
  readonly waitsForRoom?: boolean;
  /**
   * Opens the endpoint in this JavaScript context. Called with the store's lock held. `isTakeover` is true if the tab
   * has been connected to a store owner before.
   */
  readonly run: (signal: AbortSignal, isTakeover: boolean) => Promise<StoreServices>;
  /**
   * Starts a worker that queues for the store's lock on this context's behalf. Resolves with `undefined` if no worker
   * can run.
   */
  readonly startWorker?:
    | ((signal: AbortSignal, isTakeover: boolean, pageEnd: PagePort) => Promise<RunningWorker | undefined>)
    | undefined;
}

export class TabClient implements EndpointClient {
  readonly #closed = new Deferred<ConclaveError | undefined>();
  readonly closed = this.#closed.promise;
  readonly log: Log;
  readonly #options: TabOptions;
  /** The platform's locks and channels between the tabs of this store. */
  readonly #peers: PeerConnector;
  readonly #storeChannel: Channel;
  readonly #election: Election;
  readonly #link = new StoreOwnerLink();
  readonly #subscription: ExclusiveSubscriptionSlot;
  /**
   * Runs the tab's *visits* to the store, one at a time. A visit lasts from joining the store until the tab closes, is
   * suspended or restarts.
   */
  readonly #presence = new StoreMembership((signal) => this.#joinStore(signal));
  readonly #restarts = new RestartLimit();
  /** The number of consecutive pauses caused by full storage, and when the last one started. */
  #pauses = { count: 0, at: 0 };
  readonly #stopWatchingPage: readonly (() => void)[];
  /** This tab's random id, which is regenerated each time it joins the store. */
  #tab = "";
  /** The current search for the store owner. A new one is created each time the tab joins the store. */
  #search: StoreOwnerSearch | undefined;

  private constructor(options: TabOptions) {
    const { host, store, log } = options;
    this.#options = options;
    this.log = log;
    this.#election = new Election(options);
    this.#peers = options.peers ?? host.peers(store);
    this.#storeChannel = this.#peers.channel(undefined, (data) => {
      if (isAlsoSentByPort(this.#tab, data)) return;
      const handle = (): void => this.#runElectionSteps(this.#election.onStoreMessage(parseTabMessage(data)));
      // An owner that wakes up to other tabs' messages must not answer them as the owner if it has been replaced.
      const confirming = host.confirmOwnership?.(store);
      if (confirming === undefined) handle();
      else void whenSettled(confirming).then(handle);
    });
    this.#stopWatchingPage = isPlatformHost(host)
      ? [onSuspend(() => this.#suspend()), onResume(() => this.#presence.resume()), onVisible(resetTakeoverBackoff)]
      : [];
    this.#subscription = new ExclusiveSubscriptionSlot(host, store, log);
  }

  /**
   * Joins a store, either by becoming its owner or by connecting to the existing owner. Returns immediately, and calls
   * are queued until then.
   */
  static join(options: TabOptions): TabClient {
    const client = new TabClient(options);
    client.#presence.join();
    return client;
  }

  /**
   * Resolves once the tab is connected to a store owner, which may be itself. If `signal` aborts, releases everything
   * and rejects with the signal's reason.
   *
   * @throws {@link ConclaveError}.
   */
  async waitUntilOpen(signal: AbortSignal | undefined): Promise<void> {
    try {
      await abortable(this.#link.connected, signal);
    } catch (thrown) {
      await this.close();
      throw thrown instanceof EndpointEndReason ? thrown.errorForOpening() : thrown;
    }
  }

  readonly call: EndpointClient["call"] = async (operation, args, signal) => {
    const result = await this.#link.call(
      operation,
      toWireArguments(operation, args, this.#options.asksAboutNewDevices),
      signal,
    );
    if (operation === "acknowledge") for (const id of result as string[]) this.#subscription.forgetDelivery(id);
    return result as never;
  };

  subscribe(takesOver: boolean): DeliverySubscription {
    return this.#subscription.subscribe(takesOver, () => this.#link.connected);
  }

  watch(watcher: EventWatcher, logLevels: readonly Level[] = []): () => void {
    return this.#link.watch({ operation: "watch", getArguments: () => logLevels, onReport: watcher });
  }

  watchView(getQuery: () => ViewQuery, onReport: (change: ViewChange) => void): () => void {
    const getArguments = () => [this.#options.asksAboutNewDevices, getQuery()];
    return this.#link.watch({ operation: "watchView", getArguments, onReport });
  }

  async close(): Promise<void> {
    try {
      await this.#leave();
    } finally {
      this.#end(undefined);
    }
  }

  /** Concurrently looks for the store owner and queues for the lock, until the tab leaves the store. */
  #joinStore(signal: AbortSignal): Promise<unknown> {
    const fail = (failure: unknown): void => {
      if (!signal.aborted) this.#fail(failure as ConclaveError);
    };
    const tab = (this.#tab = crypto.randomUUID());
    const receive: PagePort["receive"] = ({ kind, message }, sendToWorker) => {
      if (signal.aborted) return;
      if (kind === "store-channel") this.#runElectionSteps(this.#election.onStoreMessage(parseTabMessage(message)));
      else this.#runElectionSteps(this.#election.onOwnerMessage(parseTabMessage(message)), sendToWorker);
    };
    const worker = Promise.resolve(this.#options.startWorker?.(signal, this.#link.wasEverConnected, { tab, receive }));
    return Promise.all([
      this.#attachToOwner(tab, worker, signal).catch(fail),
      this.#queueForLock(worker, signal).catch(fail),
    ]);
  }

  /**
   * Opens this tab's private channel and looks for the store owner. Sends `bye` and disconnects when `signal` aborts.
   */
  async #attachToOwner(tab: string, starting: Promise<RunningWorker | undefined>, signal: AbortSignal): Promise<void> {
    // Register this tab as alive before contacting the store owner, which would otherwise assume that it had gone.
    const release = await this.#peers.markAlive(tab, signal);
    const search = new StoreOwnerSearch({
      tab,
      isShared: this.#options.isShared,
      storeChannel: this.#storeChannel,
      ownChannel: this.#peers.channel(tab, (data) =>
        this.#runElectionSteps(this.#election.onOwnerMessage(parseTabMessage(data))),
      ),
    });
    this.#search = search;
    // Expected: `starting` rejects if the worker fails. That is ignored here because `#queueForLock` sees the same
    // error and ends this client.
    starting.then((worker) => {
      // Start the timer only without a worker. A worker has its own timeout, and the store may have no owner until it
      // has started. A tab that rejoins a shared store waits for a busy owner, just as an attached tab does.
      const isRejoining = this.#link.wasEverConnected && this.#options.isShared;
      if (worker === undefined && !isRejoining) search.startTimer(() => this.#end(storeLockedError()));
    }, noop);
    search.sendHello();

    await whenAborted(signal);
    this.#search = undefined;
    const epoch = this.#election.attachedEpoch;
    if (epoch !== undefined) {
      search.sendToOwner({ kind: "bye", epoch });
      this.#disconnect();
    }
    search.close();
    release();
  }

  /** Waits for the store's lock, then runs the endpoint. */
  async #queueForLock(starting: Promise<RunningWorker | undefined>, signal: AbortSignal): Promise<void> {
    const worker = await starting;
    // With a worker, queue for the lock only once the worker has died. A worker that fails also releases the lock, and
    // taking over then would hide its failure.
    if (worker !== undefined) {
      await abortable(worker.ended, signal).catch(async (thrown: unknown) => {
        await worker.close();
        throw thrown;
      });
      void worker.close();
    }
    const onLost = this.#options.isShared ? () => signal.aborted || this.#rejoin() : undefined;
    const release = await this.#peers.acquireOwnership(signal, () => this.#disconnect(), onLost);
    try {
      await this.#runAsOwner(signal);
    } finally {
      this.#election.onLockReleased();
      this.#disconnect();
      release();
    }
  }

  async #runAsOwner(signal: AbortSignal): Promise<void> {
    const epoch = crypto.randomUUID();
    this.#search?.stopTimer();
    this.#disconnect();
    this.#election.onLockAcquired(epoch);
    this.#runElectionSteps(this.#election.announce("opening"));
    this.#peers.onFault?.(signal, (reason) => this.#restart(reason));
    if (this.#link.wasEverConnected && this.#peers.onFault) await requireStore(this.#options);
    const endpoint = await this.#options.run(signal, this.#link.wasEverConnected);
    // The tab left while the endpoint was still opening.
    if (signal.aborted) return endpoint.close();
    if (!this.#election.acceptsAgent(endpoint.name)) {
      await endpoint.close();
      throw storeDeletedError();
    }

    this.#restarts.recordStart(Date.now());
    const ownership = new StoreOwnership(endpoint, epoch, this.#peers, this.#options);
    this.#election.onEndpointOpened(ownership);
    this.#link.connect(ownership.startLocalSession(), "owner");
    this.#runElectionSteps(this.#election.announce("open"));

    const failure = await ownership.waitForClose(() => this.#stopServing());
    // To an engine that has been replaced, its successor's posts can look like a fatal error.
    const confirming = failure && this.#options.host.confirmOwnership?.(this.#options.store);
    if (confirming !== undefined) await whenSettled(confirming);
    // Suspension interrupts the endpoint's writes. The resulting failure does not indicate a problem with the store, so
    // it is ignored.
    if (!signal.aborted) this.#fail(failure);
    else if (failure !== undefined && signal.reason !== SUSPENDED) this.#end(failure);
  }

  /**
   * Carries out the steps that the election returned. `sendToWorker` is given if they were triggered by a message on
   * the port to this page's worker.
   */
  #runElectionSteps(steps: readonly ElectionStep[], sendToWorker?: Channel["postMessage"]): void {
    for (const step of steps) {
      switch (step.kind) {
        case "broadcast":
          this.#storeChannel.postMessage(withVersion(step.message));
          break;
        case "accept":
          step.ownership.startTabSession(step.tab);
          break;
        case "stop-timer":
          this.#search?.stopTimer();
          break;
        case "send-hello":
          this.#search?.sendHello();
          break;
        case "connect":
          this.#search?.onWelcome(sendToWorker);
          this.#link.connect(new RpcClient(step.epoch, (message) => this.#search?.sendToOwner(message)), "attached");
          break;
        case "disconnect":
          this.#link.disconnect();
          break;
        case "receive":
          this.#link.receive(step.message);
          break;
        case "resign":
          void whenSettled(this.#leave()).then(() => this.#end(step.failure));
          break;
        case "end":
          this.#end(step.failure);
          break;
      }
    }
  }

  /** Rejoins as an ordinary tab after another one has taken the store. Pending calls are resent to the new owner. */
  #rejoin(): void {
    this.log.warn("reopening the store", { reason: "another tab took it over while this one was not responding" });
    this.#suspend();
    this.#presence.resume();
  }

  /**
   * Recovers from a possibly transient database fault: the owning tab leaves the store as if it had crashed, then
   * queues for the lock again. Calls wait in the meantime and never see the fault. Returns `false`, and does nothing,
   * if the restart limit has been reached.
   */
  #restart(reason: string): boolean {
    const delayMs = this.#restarts.recordFailure(Date.now());
    if (delayMs === undefined) return false;
    this.log.warn("reopening the store", { reason });
    this.#suspend();
    this.#presence.resumeAfter(delayMs);
    return true;
  }

  /**
   * Handles the engine stopping, normally by ending this client. If storage is full, the tab instead leaves the store
   * and keeps retrying for as long as it is open, because the user can free up space at any time and no event reports
   * that.
   */
  #fail(failure: ConclaveError | undefined): void {
    if (!(this.#options.waitsForRoom && this.#link.wasEverConnected && hasCode(failure, "quota-exceeded")))
      return this.#end(failure);
    const at = performance.now();
    const count = at - this.#pauses.at < 4 * FULL_RETRY_MS.longest ? this.#pauses.count + 1 : 1;
    this.#pauses = { count, at };
    const delayMs = backoffMs(FULL_RETRY_MS, count);
    this.#suspend();
    this.#link.pause(new EndpointEndReason(failure, true), delayMs);
    this.#presence.resumeAfter(delayMs);
  }

  /**
   * Leaves the store temporarily. The locks, the worker and the database are all released within the current event; see
   * `hosts/browser/page_lifecycle.ts`.
   */
  #suspend(): void {
    this.#disconnect();
    // Expected: closing the endpoint can fail. That is ignored here because `StoreOwnership.waitForClose` reports the
    // same error.
    this.#leave(SUSPENDED).catch(noop);
    // The endpoint may not finish closing until the page has resumed, and by then this tab must no longer announce
    // itself as the store owner.
    this.#election.onLockReleased();
  }

  /** Leaves the store, closing the endpoint if this tab runs it. Resolves once this tab has released its locks. */
  async #leave(reason?: typeof SUSPENDED): Promise<void> {
    this.#presence.leave(reason);
    const { ownership } = this.#election;
    if (ownership === undefined) {
      await this.#presence.whenLeft;
      return;
    }
    this.#stopServing();
    try {
      await ownership.closeEndpoint();
    } finally {
      await this.#presence.whenLeft;
    }
  }

  /** Closes the other tabs' sessions, and announces that they must wait for the next store owner. */
  #stopServing(): void {
    const { ownership } = this.#election;
    this.#election.onStoppedServing();
    ownership?.closeSessions();
    this.#runElectionSteps(this.#election.announce("leaving"));
  }

  #disconnect(): void {
    this.#election.onDetached();
    this.#link.disconnect();
  }

  #end(failure: ConclaveError | undefined): void {
    if (!this.#election.end()) return;
    this.#presence.leave();
    this.#storeChannel.close();
    this.#link.end(new EndpointEndReason(failure));
    for (const stop of this.#stopWatchingPage) stop();
    this.#subscription.close();
    this.#closed.resolve(failure);
  }
}

function noop(): void {}

/**
 * Throws if the store no longer exists. Browsers also close a database when they clear the site's data, and reopening
 * it then would put a brand-new agent behind the existing endpoint.
 */
async function requireStore({ host, store }: TabOptions): Promise<void> {
  const database = await host.existing(store);
  if (database === undefined) throw storeDeletedError();
  database.close();
}
