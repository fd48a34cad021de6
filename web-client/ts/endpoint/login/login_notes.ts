/**
 * Stores the browser's notes of who is signed in at a deployment. A note reaches the other tabs, and outlasts a reload
 * and the loss of the network, when the deployment cannot be asked. Several deployments can share an origin, so every
 * note is named after its deployment's URL.
 */
import { normalizeDeploymentUrl } from "../../deployment/deployment.js";
import type { Login } from "../../deployment/login.js";
import { onResume } from "../../hosts/browser/page_lifecycle.js";
import { onNoteChange, readNote, writeNote } from "../../hosts/browser/shared_notes.js";
import type { Log } from "../../rules/log/log.js";
import { sleep } from "../../time/timer.js";
import { closeNotifications } from "../push/browser_cleanup.js";
import {
  formatLoginNote,
  isLogoutPending,
  isNotedSince,
  isSignOutNoted,
  LOGIN_NOTE_PREFIX,
  type LoginNote,
  parseLoginNote,
  stateWithoutLogin,
} from "./rules/login_note.js";

/** How long to wait for the app's `logOut`. */
const LOG_OUT_MS = 5_000;

const prefixFor = (url: string): string => `${LOGIN_NOTE_PREFIX}${normalizeDeploymentUrl(url)} `;

/** Returns the name of the note that names the last user, for a sign-out that cannot ask the deployment. */
const lastUserName = (url: string): string => `${prefixFor(url)}last user`;

/** Calls `listener` whenever any tab changes a note of the deployment. Returns a function that unregisters it. */
export const onLoginNoteChange = (url: string, listener: () => void): (() => void) =>
  onNoteChange(prefixFor(url), listener);

/**
 * Reads and writes one user's note. Where the browser cannot store it, it lasts only as long as this object.
 *
 * Release 0.9.0 named its note without the URL. That note applies to every deployment whose own is older or absent, so
 * that a failed logout survives the upgrade.
 */
export class LoginNoteStore {
  /** The deployment's URL. */
  readonly url: string;
  readonly principalId: string;
  #unstored: string | undefined;

  constructor(url: string, { principalId }: Pick<Login, "principalId">) {
    this.url = url;
    this.principalId = principalId;
  }

  /** Returns the store of the user who was last logged in, if there was one other than `except`. */
  static ofLastUser(url: string, except?: Login): LoginNoteStore | undefined {
    const principalId = readNote(lastUserName(url)) ?? readNote("last user");
    return principalId && principalId !== except?.principalId ? new LoginNoteStore(url, { principalId }) : undefined;
  }

  read(): LoginNote | undefined {
    const texts = [this.#unstored ?? readNote(this.name), readNote(`signed out ${this.principalId}`)];
    const [own, shared] = texts.map((text) => (text ? parseLoginNote(text) : undefined));
    return own === undefined || isNotedSince(shared, own.at + 1, Date.now()) ? shared : own;
  }

  /** Notes `state`. If the user is gone, also removes their notifications from the screen. */
  write(state: LoginNote["state"], at = Date.now()): void {
    const text = formatLoginNote({ state, at });
    this.#unstored = writeNote(this.name, text) ? undefined : text;
    if (state === "signed-in") writeNote(lastUserName(this.url), this.principalId);
    else void closeNotifications(this.url);
  }

  /**
   * Calls `listener` when any tab has signed this user out at or after the time `since`. Returns a function that
   * unregisters it.
   */
  onSignOut(since: number, listener: () => void): () => void {
    const check = (): void => {
      const note = this.read();
      if (isSignOutNoted(note) && isNotedSince(note, since, Date.now())) listener();
    };
    queueMicrotask(check);
    const stops = [onLoginNoteChange(this.url, check), onResume(check)];
    return () => stops.forEach((stop) => stop());
  }

  /** Notes that a call has shown no login, or another user's. */
  markEnded(): void {
    const note = this.read();
    const state = stateWithoutLogin(note);
    if (state !== note?.state) this.write(state);
  }

  /** Runs the app's `logOut` for up to `LOG_OUT_MS`, and notes the outcome, even if it arrives later. */
  async finishLogout(logOut: () => unknown, log: Log): Promise<void> {
    const finished = new AbortController();
    void Promise.resolve()
      .then(logOut)
      .then(() => isLogoutPending(this.read()) && this.write("signed-out"), log.failureHandler("logging out"))
      .finally(() => finished.abort());
    await sleep(LOG_OUT_MS, finished.signal);
    if (this.read()?.state === "signing-out") this.write("logout-failed");
  }

  /** The name of the note, which identifies the user and the deployment. */
  get name(): string {
    return prefixFor(this.url) + this.principalId;
  }
}
