/** The format of the note in which a browser remembers one user's login at one deployment. Does no I/O. */

/** What the name of every login note starts with. */
export const LOGIN_NOTE_PREFIX = "login ";

const VERSION = "v1";

const STATES = ["signed-in", "ended", "signing-out", "logout-failed", "signed-out"] as const;

export interface LoginNote {
  /**
   * - `signed-in`: a call showed that the user is logged in;
   * - `ended`: a call showed that the login has ended;
   * - `signing-out`: `signOut` is running, and the app's session may still be valid;
   * - `logout-failed`: `signOut` has finished, but the app's `logOut` has not succeeded;
   * - `signed-out`: `signOut` has finished.
   */
  readonly state: (typeof STATES)[number];
  /** When the state was noted, in milliseconds since the epoch. */
  readonly at: number;
}

export const formatLoginNote = ({ state, at }: LoginNote): string => `${state} ${at} ${VERSION}`;

/**
 * Parses a note. Release 0.9.0 wrote no version. A note that is damaged or from a later release counts as `ended`, so
 * that the user's content stays hidden until the deployment has confirmed the login.
 */
export function parseLoginNote(text: string): LoginNote {
  const [word, at, version = VERSION] = text.split(" ");
  const state = version === VERSION ? STATES.find((known) => known === word) : undefined;
  return { state: state ?? "ended", at: Number(at) || 0 };
}

/** Returns whether the browser knows that the user is not signed in. */
export const isNotedAsGone = (note: LoginNote | undefined): boolean => note !== undefined && note.state !== "signed-in";

/** Returns whether the user has called for a sign-out, but the app's session is not known to have ended. */
export const isLogoutPending = (note: LoginNote | undefined): boolean =>
  note?.state === "signing-out" || note?.state === "logout-failed";

/** Returns whether the user has called for a sign-out, as opposed to their session having ended by itself. */
export const isSignOutNoted = (note: LoginNote | undefined): boolean =>
  isLogoutPending(note) || note?.state === "signed-out";

/** Returns whether `note` was written at or after `time`. A time after `now` means that the clock was set back. */
export const isNotedSince = (note: LoginNote | undefined, time: number, now: number): boolean =>
  note !== undefined && time <= note.at && note.at <= now;

/** Returns the note's next state after a call has shown no login, or another user's. */
export const stateWithoutLogin = (note: LoginNote | undefined): LoginNote["state"] =>
  isSignOutNoted(note) ? "signed-out" : "ended";
