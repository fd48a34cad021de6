/**
 * The `StorageHost` for a page or a worker, built on IndexedDB, Web Locks and broadcast channels. A `StorageHost`
 * abstracts how a platform stores data and takes locks.
 */
import {
  acquireLock,
  onReleased,
  storeLockName,
  waitForDeletion,
  withLockForDeletion,
  withStoreLock,
} from "./web_locks.js";
import { onSuspend } from "./page_lifecycle.js";
import { requireStorage } from "./environment.js";
import type { PlatformStorageHost } from "../host.js";
import { abortConnections, list, onFault, open, remove, withRetries } from "./indexed_db.js";
import { acquireSharedStore, confirmOwnership, openFenced } from "./owner_lock.js";
import { seedVault } from "./seed_vault.js";
import { singleRowAccessor, withDatabase } from "../row_access.js";

/**
 * Returns the row that records the identifier of the deployment that an address or a store belongs to. It is kept in
 * IndexedDB, because workers have no `localStorage`.
 */
const deploymentIdentifierRow = (url: string) => singleRowAccessor(browser, "conclave addresses", "identifiers", [url]);

/**
 * Returns whether a database exists, and throws if that cannot be determined. Treating a failure as "absent" would give
 * the agent a second store.
 */
const databaseExists = (name: string) => withRetries(() => withDatabase(open(name), async () => true));

/**
 * Returns the name of an agent's default store. `deployment` is the deployment's identifier or address, neither of
 * which can contain a space.
 */
const storeName = (deployment: string, agent: string) => `conclave ${deployment} ${agent}`;

/**
 * Returns the names of the databases of all default stores for an agent name, including those for keys and backups.
 * Returns `undefined` if the browser cannot list databases.
 */
async function listAgentDatabases(agent: string): Promise<string[] | undefined> {
  const names = await withRetries(list);
  return names?.filter((name) => name.startsWith("conclave ") && name.split(" ")[2] === agent);
}

export const browser: PlatformStorageHost = {
  checkSupport: requireStorage,
  existing: openFenced,
  upgrade: openFenced,
  confirmOwnership,
  remove,
  withLock: withStoreLock,
  withLockForDeletion,
  vault: (store) => seedVault(browser, store),
  namedStore: (storageName) => storageName,

  async defaultStore(identifier, url, name) {
    const current = storeName(identifier, name);
    const byAddress = storeName(url, name);
    for (const store of (await listAgentDatabases(name)) ?? [byAddress]) {
      if (store.endsWith(` ${name}`) && (await browser.loadIdentifier(store)) === identifier) return store;
    }
    // `defaultStoreIfFirstUse` may have named a store after the address, without the deployment's identifier ever being
    // recorded for it. Ignoring that store would create a second agent.
    const isUnclaimed =
      !(await databaseExists(current)) &&
      (await databaseExists(byAddress)) &&
      (await browser.loadIdentifier(byAddress)) === undefined;
    return isUnclaimed ? byAddress : current;
  },

  async defaultStoreIfFirstUse(url, name) {
    await waitForDeletion(name);
    if ((await listAgentDatabases(name))?.length !== 0) return undefined;
    const store = storeName(url, name);
    // Clear any stale identifier, because a deleted store with this name may have belonged to another deployment.
    if ((await browser.loadIdentifier(store)) !== undefined)
      await withRetries(() => deploymentIdentifierRow(store).write(undefined));
    return store;
  },

  async loadIdentifier(url) {
    const identifier = await withRetries(deploymentIdentifierRow(url).read);
    return typeof identifier === "string" ? identifier : undefined;
  },

  async saveIdentifier(url, identifier) {
    await withRetries(() => deploymentIdentifierRow(url).write(identifier));
  },

  peers(store) {
    // The store has a lock and a broadcast channel with the same name, and so does each tab.
    const nameOf = (tab?: string): string =>
      tab === undefined ? storeLockName(store) : `conclave-tab/${store}/${tab}`;
    return {
      channel(tab, onMessage) {
        const channel = new BroadcastChannel(nameOf(tab));
        channel.onmessage = ({ data }) => onMessage(data);
        return channel;
      },
      async acquireOwnership(signal, _onCutOff, onLost) {
        const release = await (onLost ? acquireSharedStore(store, signal, onLost) : acquireLock(nameOf(), signal));
        const stopWatching = onSuspend(() => abortConnections(store));
        return () => {
          stopWatching();
          release();
        };
      },
      onFault: (signal, callback) => onFault(store, signal, callback),
      markAlive: (tab, signal) => acquireLock(nameOf(tab), signal),
      onTabLeft: (tab, signal, callback) => onReleased(nameOf(tab), signal, callback),
      // A lock query resolves only after all earlier releases have taken effect.
      waitForDeadTabDetection: () => navigator.locks.query(),
    };
  },

  async usage() {
    const storage = navigator.storage as StorageManager | undefined;
    const [estimate, persisted] = await Promise.all([storage?.estimate?.(), storage?.persisted?.()]);
    return { persisted: persisted ?? null, usage: estimate?.usage ?? null, quota: estimate?.quota ?? null };
  },
};
