/**
 * Elects the tab that runs a shared store's engine, and replaces one that has been suspended. Start at
 * `acquireSharedStore`. There are three Web Locks:
 *
 * - The *store's lock*. Every candidate holds it in shared mode. Whatever must never be interrupted holds it
 *   exclusively: an endpoint with `share: false`, code that deletes or replaces the store, and an engine of release
 *   0.8.0 or earlier, which checks no fence. It is never stolen.
 * - The *owner's lock*, which the candidates queue for, and steal from a silent holder.
 * - An *engine's lock*, which each engine holds until it has stopped. It shows a successor that there is an engine to
 *   fence off.
 */
import { linkedController } from "../../rules/util/abort.js";
import { whenSettled } from "../../rules/util/when_settled.js";
import type { Database } from "../host.js";
import { withDatabase } from "../row_access.js";
import { abortConnections, open } from "./indexed_db.js";
import { answerPings, watchHolder } from "./owner_watchdog.js";
import { type Standing, StoreFence } from "./store_fence.js";
import { acquireLock, storeLockName } from "./web_locks.js";

/** The fence of each shared store whose engine runs in this page or worker. */
const fences = new Map<string, StoreFence>();

/** Opens a database like `open`, and fences it if it is a shared store whose engine runs in this page or worker. */
export async function openFenced(...request: Parameters<typeof open>): Promise<Database | undefined> {
  const [name] = request;
  const fence = fences.get(name);
  const database = await open(...request);
  if (database !== undefined) await fence?.guard(database);
  return database;
}

/** Implements `StorageHost.confirmOwnership`. */
export const confirmOwnership = (store: string): Promise<void> | undefined => fences.get(store)?.confirm();

/**
 * Waits until this tab may run the engine of a shared store, and returns a function that releases the store. Calls
 * `onLost` if another tab takes the store first, and then closes the connections to the store's databases.
 */
export async function acquireSharedStore(store: string, signal: AbortSignal, onLost: () => void): Promise<() => void> {
  const ownerLock = `conclave-owner/${store}`;
  const enginePrefix = `conclave-engine/${store}/`;
  const engineLock = enginePrefix + crypto.randomUUID();
  const owning = new AbortController();
  const lose = (): void => {
    if (owning.signal.aborted) return;
    owning.abort();
    onLost();
    // Another endpoint in this page or worker may already be the new owner.
    if (fences.get(store) === fence) abortConnections(store);
  };
  const queryStanding = async (): Promise<Standing> => {
    const { held = [] } = await navigator.locks.query();
    const holderOf = (lock: string) => held.find(({ name }) => name === lock);
    const owner = holderOf(ownerLock);
    if (owning.signal.aborted || !owner || owner.clientId !== holderOf(engineLock)?.clientId) return "lost";
    return held.filter(({ name }) => name?.startsWith(enginePrefix)).length > 1 ? "contested" : "sole";
  };
  const fence = new StoreFence(queryStanding, lose);
  const releases: (() => void)[] = [];
  const release = (): void => {
    owning.abort();
    if (fences.get(store) === fence) fences.delete(store);
    for (const releaseLock of releases) releaseLock();
  };
  try {
    releases.unshift(await acquireLock(storeLockName(store), signal, { mode: "shared" }));
    releases.unshift(await acquireOrSteal(store, ownerLock, signal, lose));
    releases.unshift(await acquireLock(engineLock, signal));
    signal.throwIfAborted();
  } catch (thrown) {
    release();
    throw thrown;
  }
  fences.set(store, fence);
  answerPings(ownerLock, owning.signal, () => fence.confirm());
  return release;
}

/**
 * Resolves once no transaction is blocking `store`. One that a suspended tab left open would block a new owner too, so
 * taking the lock would gain nothing. Recent versions of WebKit abort it as soon as this one waits for it.
 */
function whenWritable(store: string): Promise<unknown> {
  // If the database is broken, opening the engine reports the same error.
  return whenSettled(withDatabase(open(store), (database) => database.transact(true, database.tables, [], () => [])));
}

/** Queues for `lock`, and steals it if its holder is silent. */
async function acquireOrSteal(
  store: string,
  lock: string,
  signal: AbortSignal,
  onStolen: () => void,
): Promise<() => void> {
  const queued = linkedController(signal);
  watchHolder(
    lock,
    queued.signal,
    () => whenWritable(store),
    () => queued.abort(),
  );
  try {
    return await acquireLock(lock, queued.signal, { onStolen });
  } catch (thrown) {
    if (signal.aborted || !queued.signal.aborted) throw thrown;
    return await acquireLock(lock, signal, { steal: true, onStolen });
  } finally {
    queued.abort();
  }
}
