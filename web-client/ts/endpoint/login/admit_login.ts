/** Decides which user's device may open, from the deployment's answer and the browser's notes of earlier sign-outs. */
import type { Connection } from "../../backend/transport/connection.js";
import { OFFLINE_AFTER_MS } from "../../deployment/deployment.js";
import { fetchLogin, isNoLogin, type Login, parseLogin } from "../../deployment/login.js";
import { ConclaveError, signedOutError } from "../../rules/errors.js";
import { withDeadline } from "../../time/timer.js";
import type { OpeningOptions } from "../opening/open_options.js";
import { LoginNoteStore } from "./login_notes.js";
import { isLogoutPending, isNotedAsGone, isNotedSince } from "./rules/login_note.js";

/** The longest that `signOut` takes. A sign-out that has been in progress for longer was interrupted. */
const SIGN_OUT_MS_MAX = 10_000;

export interface AdmittedLogin {
  readonly login: Login;
  readonly notes: LoginNoteStore;
  /** `doubted` if the deployment did not respond. */
  readonly status: "confirmed" | "doubted";
}

/**
 * Asks the deployment which user is logged in. If the deployment does not respond, falls back to `user` if the app has
 * supplied it and that user is not noted as signed out. The browser's previous user is not a safe fallback, because
 * that user may have left.
 *
 * @throws {@link ConclaveError}, or the signal's reason.
 */
export async function admitLogin(connection: Connection, options: OpeningOptions): Promise<AdmittedLogin> {
  const { user, logOut, signal } = options;
  const { url } = connection;
  const askedAt = Date.now();
  const expected = user === undefined ? undefined : await parseLogin(user);
  const expectedNotes = expected && new LoginNoteStore(url, expected);
  const mayOpenOffline = () => expectedNotes !== undefined && !isNotedAsGone(expectedNotes.read());
  let login: Login;
  try {
    const ask = (until: AbortSignal | undefined) => fetchLogin(connection, expected?.user, until);
    login = await (mayOpenOffline() ? withDeadline({ ms: OFFLINE_AFTER_MS }, signal, ask) : ask(signal));
  } catch (thrown) {
    signal?.throwIfAborted();
    const notes = expectedNotes ?? LoginNoteStore.ofLastUser(url);
    if (isNoLogin(thrown)) notes?.markEnded();
    else if (expected && notes && mayOpenOffline()) return { login: expected, notes, status: "doubted" };
    else if (isNotedAsGone(notes?.read())) throw signedOutError({ cause: thrown, retryable: true });
    throw thrown;
  }

  const notes = new LoginNoteStore(url, login);
  const note = notes.read();
  const now = Date.now();
  if (isLogoutPending(note)) {
    // The deployment has recognised the session that the user asked to end, so that is no evidence of a new sign-in.
    const isRunning = note?.state === "signing-out" && isNotedSince(note, now - SIGN_OUT_MS_MAX, now);
    if (logOut === undefined)
      throw new ConclaveError("unauthenticated", "a sign-out is unfinished: pass `logOut` to finish it");
    if (!isRunning) await notes.finishLogout(logOut, connection.log);
    throw signedOutError({ retryable: isLogoutPending(notes.read()) });
  }
  // The answer may predate a sign-out that happened during the call.
  if (isNotedAsGone(note) && isNotedSince(note, askedAt, now)) throw signedOutError({ retryable: true });
  // This ends the previous user's login, which their frozen tab may be unable to find out once it is offline.
  if (usesCookie(options)) LoginNoteStore.ofLastUser(url, login)?.markEnded();
  // An unchanged note does not wake the other tabs.
  notes.write("signed-in", isNotedAsGone(note) ? now : note?.at);
  return { login, notes, status: "confirmed" };
}

/** Returns whether the login is a cookie. All tabs share one, whereas each may have a different user's token. */
const usesCookie = ({ credential, headers, backend }: OpeningOptions): boolean =>
  (credential ?? headers ?? backend) === undefined;
