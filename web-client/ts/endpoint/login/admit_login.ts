/**
 * Decides which user's device may open, from the deployment's answer and the browser's record of earlier sign-outs.
 */
import type { Connection } from "../../backend/transport/connection.js";
import { OFFLINE_AFTER_MS } from "../../deployment/deployment.js";
import { fetchLogin, isNoLogin, type Login, parseLogin } from "../../deployment/login.js";
import { ConclaveError, signedOutError } from "../../rules/errors.js";
import { withDeadline } from "../../time/timer.js";
import type { OpeningOptions } from "../opening/open_options.js";
import { isRecordedSince, LoginRecord } from "./login_record.js";

/** The longest that `signOut` takes. A sign-out that has been in progress for longer was interrupted. */
const SIGN_OUT_MS_MAX = 10_000;

/**
 * Asks the deployment which user is logged in. If the deployment does not respond, falls back to `user` if the app has
 * supplied it and that user is not recorded as signed out. The browser's previous user is not a safe fallback, because
 * that user may have left.
 *
 * @throws {@link ConclaveError}, or the signal's reason.
 */
export async function admitLogin(connection: Connection, options: OpeningOptions): Promise<Login> {
  const { user, logOut, signal } = options;
  const askedAt = Date.now();
  const expected = user === undefined ? undefined : await parseLogin(user);
  const expectedRecord = expected && new LoginRecord(expected);
  const mayOpenOffline = () => expectedRecord !== undefined && expectedRecord.entry === undefined;
  let login: Login;
  try {
    const ask = (until: AbortSignal | undefined) => fetchLogin(connection, expected?.user, until);
    login = await (mayOpenOffline() ? withDeadline({ ms: OFFLINE_AFTER_MS }, signal, ask) : ask(signal));
  } catch (thrown) {
    signal?.throwIfAborted();
    const record = expectedRecord ?? LoginRecord.ofLastUser();
    if (isNoLogin(thrown)) record?.markEnded();
    else if (expected !== undefined && mayOpenOffline()) return expected;
    else if (record?.entry !== undefined) throw signedOutError({ cause: thrown, retryable: true });
    throw thrown;
  }

  const record = new LoginRecord(login);
  const { entry } = record;
  if (entry !== undefined && record.isLogoutPending) {
    // The deployment has recognised the session that the user asked to end, so that is no evidence of a new sign-in.
    const isRunning = entry.state === "signing-out" && isRecordedSince(entry, Date.now() - SIGN_OUT_MS_MAX);
    if (logOut === undefined)
      throw new ConclaveError("unauthenticated", "a sign-out is unfinished: pass `logOut` to finish it");
    if (!isRunning) await record.finishLogout(logOut, connection.log);
    throw signedOutError({ retryable: record.isLogoutPending });
  }
  // The answer may predate a sign-out that happened during the call.
  if (entry !== undefined && isRecordedSince(entry, askedAt)) throw signedOutError({ retryable: true });
  // This ends the previous user's login, which their frozen tab may be unable to find out once it is offline.
  if (usesCookie(options)) LoginRecord.ofLastUser(login)?.markEnded();
  record.markSignedIn();
  return login;
}

/** Returns whether the login is a cookie. All tabs share one, whereas each may have a different user's token. */
const usesCookie = ({ credential, headers, backend }: OpeningOptions): boolean =>
  (credential ?? headers ?? backend) === undefined;
