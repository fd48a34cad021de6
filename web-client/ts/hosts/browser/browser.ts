/**
 * Each platform stores data and takes locks in its own way, and a `Host` hides that. This is the one for a page or a worker: IndexedDB,
 * Web Locks and broadcast channels.
 */
import { acquireLock, onReleased, storeLockName, withStoreLock } from "./web_locks.js";
import { onSuspend } from "./page_lifecycle.js";
import { requireStorage } from "./environment.js";
import type { PlatformHost } from "../host.js";
import { abandon, list, onFault, open, remove, withRetries } from "./indexed_db.js";
import { seedVault } from "./seed_vault.js";
import { singleRow, withDatabase } from "../rows.js";

/**
 * The row that remembers which deployment an address, or a store, belongs to. It is in IndexedDB, because workers have no `localStorage`.
 */
const identifierAt = (url: string) => singleRow(browser, "conclave addresses", "identifiers", [url]);

/** Throws if it cannot tell. A failure must not pass for "absent": the agent would get a second store. */
const exists = (name: string) => withRetries(() => withDatabase(open(name), async () => true));

/** `deployment` is an identifier or an address. Neither has a space. */
const storeName = (deployment: string, agent: string) => `conclave ${deployment} ${agent}`;

/** The default stores of an agent name, with their keys and backups. `undefined` if the browser does not list databases. */
async function databasesOf(agent: string): Promise<string[] | undefined> {
  const names = await withRetries(list);
  return names?.filter((name) => name.startsWith("conclave ") && name.split(" ")[2] === agent);
}

export const browser: PlatformHost = {
  require: requireStorage,
  existing: open,
  upgrade: open,
  remove,
  withLock: withStoreLock,
  vault: (store) => seedVault(browser, store),
  namedStore: (storageName) => storageName,

  async defaultStore(identifier, url, name) {
    const current = storeName(identifier, name);
    const byAddress = storeName(url, name);
    for (const store of (await databasesOf(name)) ?? [byAddress]) {
      if (store.endsWith(` ${name}`) && (await browser.recallIdentifier(store)) === identifier) return store;
    }
    // `firstStore` may have named a store by the address, and its identifier was never remembered. Ignoring it would create a second agent.
    const isUnclaimed =
      !(await exists(current)) &&
      (await exists(byAddress)) &&
      (await browser.recallIdentifier(byAddress)) === undefined;
    return isUnclaimed ? byAddress : current;
  },

  async firstStore(url, name) {
    if ((await databasesOf(name))?.length !== 0) return undefined;
    const store = storeName(url, name);
    // A deleted store of this name may have belonged to another deployment.
    if ((await browser.recallIdentifier(store)) !== undefined)
      await withRetries(() => identifierAt(store).write(undefined));
    return store;
  },

  async recallIdentifier(url) {
    const identifier = await withRetries(identifierAt(url).read);
    return typeof identifier === "string" ? identifier : undefined;
  },

  async rememberIdentifier(url, identifier) {
    await withRetries(() => identifierAt(url).write(identifier));
  },

  peers(store) {
    // The store and each tab have a lock and a channel of the same name.
    const nameOf = (tab?: string): string =>
      tab === undefined ? storeLockName(store) : `conclave-tab/${store}/${tab}`;
    return {
      channel(tab, onMessage) {
        const channel = new BroadcastChannel(nameOf(tab));
        channel.onmessage = ({ data }) => onMessage(data);
        return channel;
      },
      async own(signal) {
        const release = await acquireLock(nameOf(), signal);
        const stopWatching = onSuspend(() => abandon(store));
        return () => {
          stopWatching();
          release();
        };
      },
      onFault: (signal, callback) => onFault(store, signal, callback),
      enter: (tab, signal) => acquireLock(nameOf(tab), signal),
      onLeft: (tab, signal, callback) => onReleased(nameOf(tab), signal, callback),
      // A query is answered after all earlier releases have taken effect.
      flush: () => navigator.locks.query(),
    };
  },

  async usage() {
    const storage = navigator.storage as StorageManager | undefined;
    const [estimate, persisted] = await Promise.all([storage?.estimate?.(), storage?.persisted?.()]);
    return { persisted: persisted ?? null, usage: estimate?.usage ?? null, quota: estimate?.quota ?? null };
  },
};
