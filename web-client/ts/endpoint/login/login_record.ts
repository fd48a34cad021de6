/**
 * The browser's record that a user is signed out. It reaches the other tabs, and outlasts a reload and the loss of the
 * network, when the deployment cannot be asked. A signed-in user has no record.
 */
import type { Login } from "../../deployment/login.js";
import { onNoteChange, readNote, writeNote } from "../../hosts/browser/shared_notes.js";
import { sleep } from "../../time/timer.js";
import type { Log } from "../../rules/log/log.js";
import { closeNotifications } from "../push/browser_cleanup.js";

/** The note that names the user who was last logged in, for a sign-out that cannot ask the deployment. */
const LAST_USER = "last user";

/** How long to wait for the app's `logOut`. */
const LOG_OUT_MS = 5_000;

/** The events after which the login may have changed without the page noticing. */
const RECHECK_EVENTS = ["visibilitychange", "focus", "pageshow", "resume", "online"];

/** The events that precede anything that a person does on the page. A screen reader sends only `click`. */
const INPUT_EVENTS = ["keydown", "pointerdown", "click"];

/** A pause in input that is long enough for another person to have taken over the browser. */
const INPUT_PAUSE_MS = 2_000;

/**
 * Why a user is signed out:
 *
 * - `ended`: a call showed that the login has ended;
 * - `signing-out`: `signOut` is running, and the app's session may still be valid;
 * - `logout-failed`: `signOut` has finished, but the app's `logOut` has not succeeded;
 * - `signed-out`: `signOut` has finished.
 */
export type SignedOutState = "ended" | "signing-out" | "logout-failed" | "signed-out";

/** The content of a {@link LoginRecord}. */
export interface SignedOutEntry {
  readonly state: SignedOutState;
  /** When the state was recorded, in milliseconds since the epoch. */
  readonly at: number;
}

/** Returns whether `entry` was recorded at or after `time`. A time in the future means that the clock was set back. */
export const isRecordedSince = ({ at }: SignedOutEntry, time: number): boolean => time <= at && at <= Date.now();

/** One user's record. Where the browser cannot store it, it lasts only as long as this object. */
export class LoginRecord {
  readonly #principalId: string;
  #unstored: string | null = null;

  constructor({ principalId }: Pick<Login, "principalId">) {
    this.#principalId = principalId;
  }

  /** Returns the record of the user who was last logged in, if there was one other than `except`. */
  static ofLastUser(except?: Login): LoginRecord | undefined {
    const principalId = readNote(LAST_USER);
    return principalId && principalId !== except?.principalId ? new LoginRecord({ principalId }) : undefined;
  }

  /** The recorded state, or `undefined` if the user is not known to be signed out. */
  get entry(): SignedOutEntry | undefined {
    const [state, at] = (this.#unstored ?? readNote(this.#name))?.split(" ") ?? [];
    return state === undefined ? undefined : { state: state as SignedOutState, at: Number(at) };
  }

  /** Whether the user has called for a sign-out, but the app's session is not known to have ended. */
  get isLogoutPending(): boolean {
    const state = this.entry?.state;
    return state === "signing-out" || state === "logout-failed";
  }

  /** Records that the user is signed out, and removes their notifications from the screen. */
  set(state: SignedOutState): void {
    const text = `${state} ${Date.now()}`;
    this.#unstored = writeNote(this.#name, text) ? null : text;
    void closeNotifications();
  }

  /** Records that a call has shown no login, or another user's. */
  markEnded(): void {
    if (this.entry === undefined) this.set("ended");
    else if (this.isLogoutPending) this.set("signed-out");
  }

  /** Records that the user is signed in. */
  markSignedIn(): void {
    this.#unstored = null;
    writeNote(this.#name, null);
    writeNote(LAST_USER, this.#principalId);
  }

  /** Runs the app's `logOut` for up to `LOG_OUT_MS`, and records the outcome, even if it arrives later. */
  async finishLogout(logOut: () => unknown, log: Log): Promise<void> {
    const finished = new AbortController();
    void Promise.resolve()
      .then(logOut)
      .then(() => this.isLogoutPending && this.set("signed-out"), log.failureHandler("logging out"))
      .finally(() => finished.abort());
    await sleep(LOG_OUT_MS, finished.signal);
    if (this.entry?.state === "signing-out") this.set("logout-failed");
  }

  get #name(): string {
    return `signed out ${this.#principalId}`;
  }
}

/**
 * Calls `listener` whenever the login may have changed: a record has changed, someone has returned to the page or
 * touches it after a pause, or the network is back. The listener's argument tells the first case from the others.
 * Returns a function that unregisters it.
 */
export function onPossibleLoginChange(listener: (isRecordChange: boolean) => void): () => void {
  const page = globalThis.document as Document | undefined;
  // The document's events do not bubble, so they are captured, which also captures the `focus` of every element.
  const onEvent = ({ type, target }: Event): void => {
    if (type === "focus" ? target === window : type !== "visibilitychange" || !page?.hidden) listener(false);
  };
  let inputAt = Date.now();
  const onInput = (): void => {
    const pauseMs = Math.abs(Date.now() - inputAt);
    inputAt = Date.now();
    if (pauseMs >= INPUT_PAUSE_MS) listener(false);
  };
  const stopWatchingNotes = onNoteChange(() => listener(true));
  for (const type of RECHECK_EVENTS) globalThis.addEventListener?.(type, onEvent, true);
  for (const type of INPUT_EVENTS) globalThis.addEventListener?.(type, onInput, true);
  return () => {
    stopWatchingNotes();
    for (const type of RECHECK_EVENTS) globalThis.removeEventListener?.(type, onEvent, true);
    for (const type of INPUT_EVENTS) globalThis.removeEventListener?.(type, onInput, true);
  };
}
