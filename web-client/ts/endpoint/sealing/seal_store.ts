/**
 * Seals a browser's store when its user signs out, and unseals it at their next login (decision 0097). This file takes
 * the store from its tabs and follows the notes, and `sealed_rows.ts` does the work. Start at `sealStore`.
 */
import type { Connection } from "../../backend/transport/connection.js";
import { isNoLogin, type Login } from "../../deployment/login.js";
import { browser } from "../../hosts/browser/browser.js";
import { onSuspend } from "../../hosts/browser/page_lifecycle.js";
import type { Database } from "../../hosts/host.js";
import { readValues } from "../../hosts/keys/database_copy.js";
import { storeLockedError } from "../../hosts/locked_error.js";
import { readRows } from "../../hosts/row_access.js";
import { rowAt } from "../../hosts/row_lookups.js";
import { backupDatabase, filesDatabase } from "../../hosts/store_databases.js";
import { TABLE } from "../../owner/key_value_row_store.js";
import { isSealed, MARKER_KEY, SEALING_KEY_KEY, sealedError } from "../../owner/sealing_rows.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import type { Log } from "../../rules/log/log.js";
import { abortable, linkedController } from "../../rules/util/abort.js";
import { RestartLimit } from "../../rules/util/restart_limit.js";
import { withVersion } from "../../tabs/protocol.js";
import { sleep, sleepOrThrow } from "../../time/timer.js";
import { createLog } from "../log.js";
import { LoginNoteStore } from "../login/login_notes.js";
import type { LoginWatcher } from "../login/login_watcher.js";
import { isLogoutPending } from "../login/rules/login_note.js";
import { pageWindow } from "../posts/unload_prompt.js";
import { deleteSealState, listDueStores, readSealState, writeSealState } from "./seal_notes.js";
import { sealRows, type StoreDatabases, unsealRows } from "./sealed_rows.js";
import { fetchSealingKey } from "./sealing_key.js";

/** How often a page that waits for the store checks whether another one has done its work. */
const POLL_MS = 200;
/**
 * How long sealing waits for the store, because an endpoint may refuse to share it. Unsealing has no limit, because no
 * engine can hold a sealed store.
 */
const SEAL_WAIT_MS = 60_000;

/** For how long a page wants to own the store. */
interface Need {
  readonly isNeeded: () => boolean | Promise<boolean>;
  readonly waitMs: number;
  readonly signal?: AbortSignal;
}

const NOT_NEEDED = Symbol("another page has done the work");

/**
 * Seals a store whose user has signed out, unless it has no sealing key or the user is back before that can start.
 *
 * @throws {@link ConclaveError} `store-locked` or a database error. The store then remains due.
 */
export async function sealStore(store: string, log: Log): Promise<void> {
  // The app's `logOut` may have cleared the notes, so a missing one does not call the work off.
  const isNeeded = (): boolean => readSealState(store) !== "readable";
  const rows = await readValues(browser, store, TABLE, [MARKER_KEY, SEALING_KEY_KEY]);
  if (rows?.some(Boolean)) {
    if (isNeeded()) askTabsToLeave(store);
    await withOwnership(store, { isNeeded, waitMs: SEAL_WAIT_MS }, sealRows);
  } else if (rows !== undefined) log.warn("not sealing the store", { reason: "its key has not been fetched yet" });
  if (readSealState(store) === "due") deleteSealState(store);
}

/** Seals the stores that an earlier page left due, because it was closed or reloaded. Does nothing outside a page. */
export function finishSealing(): void {
  for (const store of listDueStores()) {
    const log = createLog(undefined);
    sealStore(store, log).catch(log.failureHandler("sealing the store"));
  }
}

/**
 * Makes a store ready for the engine, for a user whose login a page has just admitted.
 *
 * @throws {@link ConclaveError} if the store remains sealed, or the reason of `signal`, which must abort when
 *   `watcher` finds that the user is signed out.
 */
export async function unsealStore(
  store: string,
  connection: Connection,
  login: Login,
  watcher: LoginWatcher,
  signal: AbortSignal,
): Promise<void> {
  const { log } = connection;
  const throwIfSignedOut = (): void => {
    // A `storage` event may still be on its way.
    watcher.dispatch({ kind: "note" });
    signal.throwIfAborted();
  };
  // Another page may be about to finish, so the work cannot safely be called off. If it fails, nothing is lost.
  if (readSealState(store) === "due")
    await abortable(sealStore(store, log).catch(log.failureHandler("sealing the store")), signal);
  throwIfSignedOut();
  writeSealState(store, "readable", watcher.notes.name);
  const isNeeded = (): Promise<boolean> => isSealed(browser, store);
  if (!(await isNeeded())) return;
  const key = await fetchSealingKey(connection, login, signal);
  await withOwnership(store, { isNeeded, waitMs: Infinity, signal }, (databases) => {
    throwIfSignedOut();
    return unsealRows(databases, key, login.principalId);
  });
}

/**
 * Unseals the in-memory snapshot of a store for `readOnly`, which is how a suspended user reads their history. The
 * store itself stays sealed.
 *
 * @throws {@link ConclaveError} `sealed` unless this is a page in which `login` is signed in.
 */
export async function unsealSnapshot(
  snapshot: Database,
  connection: Connection,
  login: Login,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (!snapshot.tables.includes(TABLE) || (await readRows(snapshot, rowAt(TABLE, MARKER_KEY))).length === 0) return;
  if (!pageWindow() || isLogoutPending(new LoginNoteStore(connection.url, login).read())) throw sealedError();
  const key = await fetchSealingKey(connection, login, signal).catch((cause: unknown) => {
    throw isNoLogin(cause) ? sealedError(cause) : cause;
  });
  await unsealRows({ store: snapshot, confirmOwnership: () => undefined }, key, login.principalId);
}

/** Ends the endpoints that cannot read the notes, such as a service worker's. */
function askTabsToLeave(store: string): void {
  const channel = browser.peers(store).channel(undefined, () => undefined);
  channel.postMessage(withVersion({ kind: "sealing" }));
  channel.close();
}

/**
 * Runs `work` as the store's owner, if it is still needed by then. Starts it again if the page is suspended, or loses
 * the store or its connection. The exclusive lock would not do, because a suspended tab can block that for ever.
 */
async function withOwnership(
  store: string,
  need: Need,
  work: (databases: StoreDatabases) => Promise<void>,
): Promise<void> {
  const { isNeeded, signal } = need;
  const restarts = new RestartLimit();
  for (;;) {
    const attempt = linkedController(signal);
    const interrupt = (reason: string): void => attempt.abort(new ConclaveError("closed", reason, { retryable: true }));
    const stopWatching = onSuspend(() => interrupt("the page was suspended"));
    let release: (() => void) | undefined;
    let delayMs: number | undefined;
    try {
      release = await acquireWhileNeeded(store, { ...need, signal: attempt.signal }, () =>
        interrupt("another tab took over"),
      );
      if (release === undefined) return;
      browser.peers(store).onFault?.(attempt.signal, (reason) => (interrupt(reason), true));
      if (await isNeeded()) await withDatabases(store, attempt.signal, work);
      return;
    } catch (thrown) {
      signal?.throwIfAborted();
      if (attempt.signal.aborted || hasCode(thrown, "closed")) delayMs = restarts.recordFailure(Date.now());
      if (delayMs === undefined) throw thrown;
    } finally {
      stopWatching();
      attempt.abort();
      release?.();
    }
    // A suspended page runs no timers, so this also waits for it to resume.
    await sleepOrThrow(delayMs, signal);
  }
}

/**
 * Queues for the store like an engine, and returns the function that releases it. Returns `undefined` once the work is
 * no longer needed, because an engine may then keep the store.
 */
async function acquireWhileNeeded(
  store: string,
  { isNeeded, waitMs, signal }: Need,
  onLost: () => void,
): Promise<(() => void) | undefined> {
  const queued = linkedController(signal);
  const poll = async (): Promise<unknown> => {
    for (let waitedMs = 0; waitedMs < waitMs; waitedMs += POLL_MS) {
      await sleep(POLL_MS, queued.signal);
      if (queued.signal.aborted || !(await isNeeded())) return NOT_NEEDED;
    }
    return storeLockedError();
  };
  const stopQueuing = (reason: unknown): void => queued.abort(reason);
  poll().then(stopQueuing, stopQueuing);
  try {
    return await browser.peers(store).acquireOwnership(queued.signal, () => undefined, onLost);
  } catch (thrown) {
    if (thrown === NOT_NEEDED) return undefined;
    throw thrown;
  } finally {
    queued.abort();
  }
}

/** Opens the store's databases for `work`, unless it has been deleted. They close as soon as `signal` aborts. */
async function withDatabases(
  name: string,
  signal: AbortSignal,
  work: (databases: StoreDatabases) => Promise<void>,
): Promise<void> {
  const opened: (Database | undefined)[] = [];
  const close = (): void => opened.forEach((database) => database?.close());
  signal.addEventListener("abort", close);
  try {
    for (const database of [name, backupDatabase(name), filesDatabase(name)])
      opened.push(await browser.existing(database));
    signal.throwIfAborted();
    const [store, backup, files] = opened;
    if (store) await work({ store, backup, files, confirmOwnership: () => browser.confirmOwnership?.(name) });
  } finally {
    close();
  }
}
