// @ts-nocheck
// Simulates one term of a process as the store owner. It runs the real services and the real RPC on a simulated engine.

import { FileStore } from "../../../web-client/ts/files/file_store.ts";
import { START_EVENT } from "../../../web-client/ts/owner/live_state_cache.ts";
import { StoreServices } from "../../../web-client/ts/services/store_services.ts";
import { OwnedStore } from "../../../web-client/ts/store/owned_store.ts";
import { RpcServer } from "../../../web-client/ts/tabs/rpc_server.ts";
import { UserRegistry } from "../../../web-client/ts/users/user_registry.ts";

export class Owner {
  /** The services' listeners for events, and for what each commit stores. */
  watchers = new Set();
  viewListeners = new Set();
  #ended = Promise.withResolvers();
  #isRunning = true;

  constructor(engine, process) {
    this.process = process;
    const { address, identity } = engine;
    const subscribe = (set, listener) => set.add(listener) && (() => set.delete(listener));
    // Like a crashed tab, a former owner neither makes calls nor gets their results.
    const ifRunning = (work) => (this.#isRunning ? work() : new Promise(() => {}));
    const settled = (promise) => promise.finally(() => ifRunning(() => undefined));
    const local = {
      database: engine.database,
      refusals: engine.refusals,
      closed: this.#ended.promise,
      call: (...call) => ifRunning(() => settled(process.call(...call))),
      state: () => engine.live.state(),
      watch: (watcher) => (watcher([START_EVENT, ...engine.live.currentEvents()]), subscribe(this.watchers, watcher)),
      watchCommits: (listener) => subscribe(this.viewListeners, listener),
    };
    const settings = { address, user: identity.user, isReadOnly: false, isLazy: process.isObject, log: process.log };
    this.store = new OwnedStore(settings, Promise.resolve(local), AbortSignal.abort());
    Object.assign(this.store, { clock: process.clock, now: process.clock.now });
    this.registry = process.simulateRegistry(new UserRegistry(this.store, {}, address));
    this.services = new StoreServices(identity.agentName, this.store, this.registry, {
      files: new FileStore(engine.disk.host(), "store", this.store.ended),
      http: engine.world.files.httpClient(engine),
      place: process.place,
      asksAboutNewDevices: process.asksAboutNewDevices,
    });
    this.server = new RpcServer(this.services, "epoch");
  }

  notify(events) {
    for (const watcher of this.watchers) watcher(events);
  }

  stop() {
    this.#isRunning = false;
    this.#ended.resolve();
  }
}
