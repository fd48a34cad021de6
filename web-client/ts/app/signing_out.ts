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
import { drain } from "../endpoint/posts/wait_until_idle.js";
import { cancelPushSubscriptions } from "../endpoint/push/browser_cleanup.js";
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
   * signed out, the device is kept, and the call rejects with that error.
   */
  readonly deleteDevice?: boolean | undefined;
}

const checkOptions = /* @__PURE__ */ createOptionCheck<SignOutOptions>({ deleteDevice: true });

/**
 * Signs the user out of every tab of this browser. The other tabs close their endpoints at once, and a frozen tab does
 * so when it resumes. This tab gives waiting posts up to 3 seconds, turns off push, removes the notifications, calls
 * the `logOut` option of `Endpoint.open`, and closes its endpoint. `Endpoint.closed` resolves with `unauthenticated`.
 *
 * It works offline. The key, history, drafts and unsent posts stay in the browser for the user's next login. An
 * endpoint that runs outside a page, such as in your own worker, reaches no other tab and is not reached.
 *
 * @example
 * ```ts
 * const endpoint = await Endpoint.open({ url: "/conclave", logOut: () => auth.signOut() });
 * void endpoint.closed.then(showSignInForm);
 * button.onclick = () => signOut(endpoint);
 * ```
 *
 * @param target - the user's endpoint or, if it has not opened, the options of `Endpoint.open`.
 * @throws {@link client!ConclaveError ConclaveError} `no-user` for a named agent. See also `deleteDevice`.
 */
export async function signOut(target: Endpoint | OpenOptions, options: SignOutOptions = {}): Promise<void> {
  checkOptions(options);
  const { deleteDevice = false } = options;
  if (typeof deleteDevice !== "boolean") throw invalidOptionsError("`deleteDevice` is not a boolean");
  if (typeof target !== "object" || target === null)
    throw invalidOptionsError("the first argument is neither an endpoint nor the options of `Endpoint.open`");
  if (!isEndpoint(target)) checkOpenOptions(target);
  if (isEndpoint(target) ? internalsOf(target).login === undefined : target.name !== undefined || target.readOnly)
    throw new ConclaveError("no-user", "a named or read-only endpoint has no login to end: call `close` instead");
  if (!deleteDevice) return leave(target);

  let endpoint: Endpoint | undefined;
  try {
    endpoint = isEndpoint(target) ? target : await Endpoint.open(target);
    await retireDevice(endpoint);
  } catch (thrown) {
    const isWarning = hasCode(thrown, "delivery-pending") && !thrown.retryable;
    if (!isWarning) await leave(endpoint ?? target);
    else if (endpoint !== target) await endpoint?.close();
    throw thrown;
  }
  await leave(endpoint);
  const { host, settings } = internalsOf(endpoint);
  await removeStore(host, settings.store, settings.name);
}

const isEndpoint = (target: Endpoint | OpenOptions): target is Endpoint => hasInternals(target);

/** Signs out, and keeps the device. */
async function leave(target: Endpoint | OpenOptions): Promise<void> {
  if (!isEndpoint(target)) {
    const connection = resolveConnection(target);
    const notes = await findNotes(connection, target.user);
    return endSession(connection.url, notes, target.logOut, createLog(target.logger));
  }
  const { login, log } = internalsOf(target);
  if (login === undefined) return;
  login.dispatch({ kind: "leaving" });
  const disablePush = async () => target.state.push && target.disablePush();
  await endSession(login.notes.url, login.notes, login.logOut, log, () => [drain(internalsOf(target)), disablePush()]);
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
