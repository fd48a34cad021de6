/**
 * Follows the login for an `EndpointSession` that has no endpoint. An open endpoint follows it by itself, and reports
 * it through its connection event.
 */
import { parseLogin } from "../deployment/login.js";
import type { OpenOptions } from "../endpoint/endpoint.js";
import { LoginNoteStore, onLoginNoteChange } from "../endpoint/login/login_notes.js";
import { PageEvents } from "../endpoint/login/page_events.js";
import { isLogoutPending, isNotedAsGone, isNotedSince, type LoginNote } from "../endpoint/login/rules/login_note.js";
import { initialLoginState, reduceLogin } from "../endpoint/login/rules/login_state.js";
import { resolveConnection } from "../endpoint/opening/open_endpoint.js";

export class SessionLogin {
  readonly #getOptions: () => OpenOptions;

  constructor(getOptions: () => OpenOptions) {
    this.#getOptions = getOptions;
  }

  /** Resolves with whether the user has signed out although the app's session may still be valid. */
  async isLogoutPending(): Promise<boolean> {
    return isLogoutPending(await this.#readNote());
  }

  /** Resolves with whether the user has signed out at or after `time`. */
  async hasSignedOutSince(time: number): Promise<boolean> {
    const note = await this.#readNote();
    return note?.state === "signed-out" && isNotedSince(note, time, Date.now());
  }

  /**
   * Calls `reopen` when a user who `isSignedOut` may have signed in, or any other user has signed out. That is whenever
   * an open endpoint would check its login. Stops when `signal` aborts.
   */
  watch(isSignedOut: boolean, reopen: () => void, signal: AbortSignal): void {
    const url = this.#url;
    if (url === undefined) return;
    const reopenIfDue = async (): Promise<void> => {
      if ((isSignedOut || isNotedAsGone(await this.#readNote())) && !signal.aborted) reopen();
    };
    let state = initialLoginState("doubted", Date.now());
    const page = new PageEvents((input) => {
      const { checks } = state;
      state = reduceLogin(state, input, { now: Date.now(), note: undefined });
      if (state.checks !== checks) void reopenIfDue();
    });
    const stopWatchingNotes = onLoginNoteChange(url, () => void reopenIfDue());
    signal.addEventListener("abort", () => (page.stop(), stopWatchingNotes()));
  }

  get #url(): string | undefined {
    try {
      return resolveConnection(this.#getOptions()).url;
    } catch {
      // Expected: `invalid-options`, which `Endpoint.open` reports.
      return undefined;
    }
  }

  async #readNote(): Promise<LoginNote | undefined> {
    const url = this.#url;
    const { user } = this.#getOptions();
    if (url === undefined) return undefined;
    if (user === undefined) return LoginNoteStore.ofLastUser(url)?.read();
    // Expected: `invalid-options` for a malformed `user`, which `Endpoint.open` reports.
    const login = await parseLogin(user).catch(() => undefined);
    return login && new LoginNoteStore(url, login).read();
  }
}
