/** The public function `signOut`, which signs a user out of every tab of a browser. */
import type { Connection } from "../backend/transport/connection.js";
import { OFFLINE_AFTER_MS } from "../deployment/deployment.js";
import { fetchLogin, parseLogin } from "../deployment/login.js";
import { Endpoint, type OpenOptions } from "../endpoint/endpoint.js";
import { hasInternals, internalsOf } from "../endpoint/internals.js";
import { createLog } from "../endpoint/log.js";
import { LoginNoteStore } from "../endpoint/login/login_notes.js";
import { resolveConnection } from "../endpoint/opening/open_endpoint.js";
import { checkOpenOptions } from "../endpoint/opening/open_options.js";
import { removeStore } from "../endpoint/opening/store_maintenance.js";
import { pageWindow } from "../endpoint/posts/unload_prompt.js";
import { drain } from "../endpoint/posts/wait_until_idle.js";
import { cancelPushSubscriptions } from "../endpoint/push/browser_cleanup.js";
import { listUnsealedStores, readSealState, writeSealState } from "../endpoint/sealing/seal_notes.js";
import { sealStore } from "../endpoint/sealing/seal_store.js";
import { browser } from "../hosts/browser/browser.js";
import { findStoreOffline } from "../hosts/select_host.js";
import { ConclaveError, hasCode, invalidOptionsError } from "../rules/errors.js";
import type { Log } from "../rules/log/log.js";
import { abortable } from "../rules/util/abort.js";
import { createOptionCheck } from "../rules/util/options.js";
import { whenSettled } from "../rules/util/when_settled.js";
import { withDeadline } from "../time/timer.js";
import { retireDevice } from "./retire_device.js";

/** How long a sign-out waits for posts to be sent and for push to be disabled. */
const CLEAN_UP_MS = 3_000;

/** The options of {@link signOut}. */
export interface SignOutOptions {
  /**
   * Whether to retire this device and delete its key, history and drafts, as on a shared computer.
   *
   * If a post would be lost, the call fails once with the non-retryable `delivery-pending` of {@link retireDevice}, and
   * the user stays signed in. If the device cannot be retired for any other reason, such as being offline, the user is
   * signed out, the device is sealed, and the call rejects with that error.
   */
  readonly deleteDevice?: boolean | undefined;
  /**
   * Whether to leave the device's store unencrypted. Anyone with access to this browser can then read it, but the
   * history does not depend on the deployment or the account.
   */
  readonly keepReadable?: boolean | undefined;
}

const checkOptions = /* @__PURE__ */ createOptionCheck<SignOutOptions>({ deleteDevice: true, keepReadable: true });

/**
 * Signs the user out of every tab of this browser. The other tabs close their endpoints at once, and a frozen tab does
 * so when it resumes. This tab gives waiting posts up to 3 seconds, turns off push, removes the notifications, calls
 * the `logOut` option of `Endpoint.open`, and closes its endpoint. `Endpoint.closed` resolves with `unauthenticated`.
 *
 * It then *seals* the user's store: the key, history, drafts and unsent posts stay in the browser as ciphertext, which
 * only that user's next login opens. The call resolves once that is done. If the page is closed first, the next page
 * that loads `Endpoint` finishes the work.
 *
 * It works offline. An endpoint that runs outside a page, such as in your own worker, reaches no other tab, and its
 * store is not sealed.
 *
 * @example
 * ```ts
 * const endpoint = await Endpoint.open({ url: "/conclave", logOut: () => auth.signOut() });
 * void endpoint.closed.then(showSignInForm);
 * button.onclick = () => signOut(endpoint);
 * ```
 *
 * @param target - the user's endpoint or, if it has not opened, the options of `Endpoint.open`.
 * @throws {@link client!ConclaveError ConclaveError} `no-user` for a named agent. If sealing fails, such as
 *   with `quota-exceeded`, the user is signed out and the store remains readable. See also `deleteDevice`.
 */
export async function signOut(target: Endpoint | OpenOptions, options: SignOutOptions = {}): Promise<void> {
  checkOptions(options);
  const { deleteDevice = false, keepReadable = false } = options;
  for (const [option, value] of Object.entries({ deleteDevice, keepReadable }))
    if (typeof value !== "boolean") throw invalidOptionsError(`\`${option}\` is not a boolean`);
  if (typeof target !== "object" || target === null)
    throw invalidOptionsError("the first argument is neither an endpoint nor the options of `Endpoint.open`");
  if (!isEndpoint(target)) checkOpenOptions(target);
  if (isEndpoint(target) ? internalsOf(target).login === undefined : target.name !== undefined || target.readOnly)
    throw new ConclaveError("no-user", "a named or read-only endpoint has no login to end: call `close` instead");
  const leaveAndSeal = async (leaving: Endpoint | OpenOptions): Promise<void> => {
    const log = isEndpoint(leaving) ? internalsOf(leaving).log : createLog(leaving.logger);
    await Promise.all((await leave(leaving, !keepReadable)).map((store) => sealStore(store, log)));
  };
  if (!deleteDevice) return leaveAndSeal(target);

  let endpoint: Endpoint | undefined;
  try {
    endpoint = isEndpoint(target) ? target : await Endpoint.open(target);
    await retireDevice(endpoint);
  } catch (thrown) {
    const isWarning = hasCode(thrown, "delivery-pending") && !thrown.retryable;
    if (!isWarning) await leaveAndSeal(endpoint ?? target);
    else if (endpoint !== target) await endpoint?.close();
    throw thrown;
  }
  // The store is due until it is gone, so that the next page seals it if this one is closed.
  const stores = await leave(endpoint, !keepReadable);
  const { host, settings, log } = internalsOf(endpoint);
  try {
    await removeStore(host, settings.store, settings.name);
  } finally {
    await Promise.all(stores.map((store) => sealStore(store, log)));
  }
}

const isEndpoint = (target: Endpoint | OpenOptions): target is Endpoint => hasInternals(target);

/** Signs out. If `seals` is set, marks the user's stores as due to be sealed, and returns them. */
async function leave(target: Endpoint | OpenOptions, seals: boolean): Promise<string[]> {
  const notes = isEndpoint(target)
    ? internalsOf(target).login?.notes
    : await findNotes(resolveConnection(target), target.user);
  if (!seals || notes === undefined || !pageWindow()) return endLogin(target, notes, false).then(() => []);
  const stores = new Set(listUnsealedStores(notes.name));
  for (const store of stores) writeSealState(store, "due", notes.name);
  await endLogin(target, notes, true);
  // The app may have cleared the notes, before this call or in `logOut`.
  const [host, own] = isEndpoint(target)
    ? [internalsOf(target).host, internalsOf(target).settings.store]
    : await findStoreOffline(target, notes.url, notes.principalId);
  if (host === browser) stores.add(own);
  for (const store of stores) if (readSealState(store) === undefined) writeSealState(store, "due", notes.name);
  return [...stores];
}

/** Ends the app's session, and closes the endpoint if there is one. */
async function endLogin(
  target: Endpoint | OpenOptions,
  notes: LoginNoteStore | undefined,
  seals: boolean,
): Promise<void> {
  if (!isEndpoint(target))
    return endSession(resolveConnection(target).url, notes, target.logOut, createLog(target.logger));
  const { login, log, sealingKey } = internalsOf(target);
  if (login === undefined) return;
  login.dispatch({ kind: "leaving" });
  const disablePush = async () => target.state.push && target.disablePush();
  const useSession = () => [drain(internalsOf(target)), disablePush(), seals && sealingKey?.refresh()];
  await endSession(login.notes.url, login.notes, login.logOut, log, useSession);
  login.dispatch({ kind: "left" });
  await target.close();
}

/**
 * Notes the sign-out, which tells the other tabs, and then ends the app's session. `useSession` starts the work that
 * needs the session for the last time.
 */
async function endSession(
  url: string,
  notes: LoginNoteStore | undefined,
  logOut: (() => unknown) | undefined,
  log: Log,
  useSession: () => unknown[] = () => [],
): Promise<void> {
  notes?.write(logOut === undefined ? "signed-out" : "signing-out");
  const work = Promise.allSettled([...useSession(), cancelPushSubscriptions(url)]);
  await whenSettled(withDeadline({ ms: CLEAN_UP_MS }, undefined, (signal) => abortable(work, signal)));
  if (logOut !== undefined) await (notes?.finishLogout(logOut, log) ?? logOut());
}

/** Returns the notes of `user` or the logged-in user, or `undefined` if no user has ever logged in here. */
async function findNotes(connection: Connection, user: OpenOptions["user"]): Promise<LoginNoteStore | undefined> {
  const { url } = connection;
  if (user !== undefined) return new LoginNoteStore(url, await parseLogin(user));
  return withDeadline({ ms: OFFLINE_AFTER_MS }, undefined, (signal) => fetchLogin(connection, undefined, signal)).then(
    (login) => new LoginNoteStore(url, login),
    // Expected: the deployment is unreachable, or the session has already ended.
    () => LoginNoteStore.ofLastUser(url),
  );
}
