/**
 * Everything that a store owner answers for its tabs: the engine's operations and events, and the services on top of
 * them. Start at `openStoreServices`.
 */
import type { Connection } from "../backend/transport/connection.js";
import { checkStoredStatus, loadPostingStatus } from "../conversations/posting_checks.js";
import type { ViewChange, ViewQuery } from "../conversations/rules/served.js";
import { ViewServer } from "../conversations/view_server.js";
import { FileKeeper } from "../files/file_keeper.js";
import { FileStore } from "../files/file_store.js";
import { FileHttpClient } from "../files/http.js";
import { browser } from "../hosts/browser/browser.js";
import { isServiceWorker } from "../hosts/browser/environment.js";
import type { StorageHost } from "../hosts/host.js";
import { Courier } from "../outbox/courier.js";
import { Outbox } from "../outbox/outbox.js";
import type { EarlyReadAccess, OpeningListener } from "../owner/early_read_server.js";
import { openLocalEndpoint } from "../owner/local_endpoint.js";
import type { EventWatcher } from "../owner/raw_events.js";
import type { EndpointSettings } from "../owner/settings.js";
import type { ConclaveError } from "../rules/errors.js";
import { abortable } from "../rules/util/abort.js";
import { Deferred } from "../rules/util/deferred.js";
import { OwnedStore } from "../store/owned_store.js";
import { UserRegistry } from "../users/user_registry.js";
import { createUsers } from "../users/users.js";
import { isServiceOperation, SERVICE_OPERATIONS, type ServiceContext } from "./operations.js";

/**
 * Opens the store and starts the engine on it. The caller must hold the store's lock, and abort `signal` before it
 * closes the result. If the `readsEarly` setting is enabled, resolves as soon as views can be served, and a failure to
 * verify the store is then reported through `closed`.
 */
export async function openStoreServices(
  host: StorageHost,
  settings: EndpointSettings,
  unlogged: Connection,
  onOpening: OpeningListener | undefined,
  signal: AbortSignal,
): Promise<StoreServices> {
  const log = unlogged.log.child(settings.user ?? settings.name);
  const connection = unlogged.withLog(log);
  const readable = new Deferred<EarlyReadAccess>();
  const onProgress: OpeningListener<EarlyReadAccess> = (progress) =>
    progress.phase === "readable" ? readable.resolve(progress) : onOpening?.(progress);
  const opening = openLocalEndpoint(host, settings, connection, onProgress, signal);
  const first = await Promise.race([readable.promise, opening]);
  const early = "read" in first ? first : undefined;
  const name = "read" in first ? first.name : ((await first.call("name", [])) as string);
  const { user, isReadOnly } = settings;
  const address = `agent:${name}` as const;
  const store = new OwnedStore({ address, user, isReadOnly, isLazy: !!host.lazy, log }, opening, signal, early);
  if (early) onOpening?.({ phase: "readable", name });
  else await store.opened;
  return new StoreServices(name, store, new UserRegistry(store, connection, address), {
    files: new FileStore(host, settings.store, store.ended),
    http: new FileHttpClient(connection.url, connection.http, host === browser),
    place: host !== browser ? "program" : isServiceWorker() ? "service-worker" : "page",
    asksAboutNewDevices: settings.asksAboutNewDevices,
  });
}

/** What the outbox and the files need, apart from the store. */
export interface FileSettings {
  readonly files: FileStore;
  readonly http: Pick<FileHttpClient, "get" | "put">;
  /** Where the store owner runs. A page's worker counts as a page. */
  readonly place: "page" | "service-worker" | "program";
  readonly asksAboutNewDevices: boolean;
}

export class StoreServices {
  /** The name under which the agent is registered. */
  readonly name: string;
  /** Resolves when the engine has ended, with the error that ended it, if any. */
  readonly closed: Promise<ConclaveError | undefined>;
  readonly #store: OwnedStore;
  readonly #registry: UserRegistry;
  /** The services for each value of the `newDevices` option that a tab has used. See `toWireArguments`. */
  readonly #contexts = new Map<boolean, ServiceContext>();
  readonly #viewServers: ViewServer[] = [];
  readonly #files: FileStore;
  readonly #outbox: Outbox;
  readonly #keeper: FileKeeper;

  constructor(name: string, store: OwnedStore, registry: UserRegistry, settings: FileSettings) {
    const { files, http, place, asksAboutNewDevices } = settings;
    this.name = name;
    this.closed = store.closed;
    this.#store = store;
    this.#registry = registry;
    this.#files = files;
    const strictest = () => this.#contextFor(asksAboutNewDevices || this.#contexts.has(true));
    const courier = new Courier({
      store,
      files,
      http: place === "service-worker" ? undefined : http,
      checkCanPost: (address) => loadPostingStatus(strictest(), address),
    });
    const outbox = (this.#outbox = new Outbox({
      store,
      courier,
      releasesHeld: place !== "service-worker",
      checkStored: (address) => checkStoredStatus(strictest(), address),
      onStored: (digests) => this.#keeper.onStored(digests),
    }));
    this.#keeper = new FileKeeper({
      store,
      files,
      http,
      checker: () => strictest().checker,
      fetches: place === "page" && !store.isReadOnly,
      unsentContents: async () => (await outbox.list()).map(({ content }) => content),
    });
    if (store.isReadOnly) return;
    const resuming = outbox.load().then(() => (store.isLazy ? undefined : this.#keeper.deleteOrphans()));
    resuming.catch((error: unknown) => store.ended.aborted || store.log.failureHandler("reading the outbox")(error));
  }

  /** Runs an operation on behalf of any tab. Rejects with a typed error, or with the signal's abort reason. */
  call(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    if (!isServiceOperation(operation)) return this.#store.call(operation as never, args as never, signal);
    const [asks, ...rest] = args;
    return abortable<unknown>(
      SERVICE_OPERATIONS[operation]({ ...this.#contextFor(asks), signal }, rest as never),
      signal,
    );
  }

  /** See `LocalEndpoint.watch`. The watcher receives nothing until the store has been verified. */
  watch(watcher: EventWatcher, logLevels: readonly unknown[]): () => void {
    return this.#store.whenOpen((engine) => engine.watch(watcher, logLevels));
  }

  /** See `ViewServer.watch`. */
  watchView(send: (change: ViewChange) => void, [asks, query]: readonly unknown[]): () => void {
    return this.#contextFor(asks)
      .views()
      .watch(Object(query) as ViewQuery, send);
  }

  /** Returns a promise that resolves once all views have caught up with the events so far, unless they already have. */
  whenViewsAreCurrent(): Promise<unknown> | undefined {
    const busy = this.#viewServers.flatMap((server) => server.whenCurrent() ?? []);
    return busy.length > 0 ? Promise.all(busy) : undefined;
  }

  /** Resolves once every call to the engine has settled. All of them settle when it ends. */
  waitForPendingCalls(): Promise<unknown> {
    // Expected: a failure to open, which `closed` reports, and which has rejected every call.
    return this.#store.opened.then(
      (engine) => engine.waitForPendingCalls(),
      () => undefined,
    );
  }

  /** Closes the engine, and resolves once the store is closed. */
  async close(): Promise<void> {
    // Expected: a failure to open, which `closed` reports, and which has already closed the store.
    await this.#store.opened.then(
      (engine) => engine.close(),
      () => undefined,
    );
    await this.closed;
    await this.#files.whenIdle();
  }

  #contextFor(flag: unknown): ServiceContext {
    const asks = flag === true;
    const known = this.#contexts.get(asks);
    if (known !== undefined) return known;
    const store = this.#store;
    const users = createUsers(store, this.#registry, asks);
    const parts = { outbox: this.#outbox, keeper: this.#keeper };
    let server: ViewServer | undefined;
    const views = (): ViewServer => {
      if (server === undefined) this.#viewServers.push((server = new ViewServer(store, users, parts)));
      return server;
    };
    const context = { ...users, ...parts, store, views, registry: this.#registry, files: this.#files };
    this.#contexts.set(asks, context);
    return context;
  }
}
