/**
 * Drives `reduceLogin` for one tab: feeds it the page's events and the notes, and runs the checks and timers that its
 * state calls for. An open stream does not notice a deleted cookie, so each check is a fresh call.
 */
import type { Connection } from "../../backend/transport/connection.js";
import { OFFLINE_AFTER_MS } from "../../deployment/deployment.js";
import { fetchLogin, isNoLogin } from "../../deployment/login.js";
import { afterLoginCheck, type EntryState, type Session } from "../../outbox/rules/entries.js";
import { signedOutError } from "../../rules/errors.js";
import type { UserAddress } from "../../rules/types.js";
import { startTimer } from "../../time/timer.js";
import type { AdmittedLogin } from "./admit_login.js";
import { type LoginNoteStore, onLoginNoteChange } from "./login_notes.js";
import { PageEvents } from "./page_events.js";
import {
  admitAction,
  initialLoginState,
  isSignedOut,
  type LoginAnswer,
  type LoginInput,
  type LoginState,
  type LoginStatus,
  mustHoldPost,
  reduceLogin,
  routineDelayMs,
  sessionOf,
} from "./rules/login_state.js";

export class LoginWatcher {
  readonly notes: LoginNoteStore;
  readonly guardsActions: boolean;
  /** The app's function that ends its session. */
  readonly logOut: (() => unknown) | undefined;
  /** Called with the `verdict` after each check that has confirmed the login, and when it has ended. */
  onVerdict: () => void = () => undefined;
  readonly #connection: Connection;
  readonly #user: UserAddress;
  readonly #listeners: (() => void)[] = [];
  readonly #page = new PageEvents((input) => this.dispatch(input));
  readonly #stopWatchingNotes: () => void;
  #state: LoginState;
  /** The actions that wait for a check, in call order. Each runs once `admitAction` no longer holds it back. */
  readonly #waiting: { readonly typedText: string | undefined; readonly run: () => void }[] = [];
  #request: AbortController | undefined;
  #cancelTimer: (() => void) | undefined;
  #isStopped = false;
  /** How often the login has ended. */
  #endings = 0;

  /** `guardsActions` is false outside a browser, where no other person takes over a running program. */
  constructor(
    connection: Connection,
    { login, notes, status }: AdmittedLogin,
    logOut: (() => unknown) | undefined,
    guardsActions = true,
  ) {
    this.guardsActions = guardsActions;
    this.#connection = connection;
    this.#user = login.user;
    this.logOut = logOut;
    this.notes = notes;
    this.#state = initialLoginState(status, Date.now());
    const readNote = (): void => this.dispatch({ kind: "note" });
    this.#stopWatchingNotes = onLoginNoteChange(connection.url, readNote);
    this.#scheduleTimer();
    // Another tab may have signed out since the login was admitted.
    queueMicrotask(readNote);
  }

  get state(): LoginStatus {
    return this.#state.status;
  }

  /** Whether the user's content must be hidden. */
  get isSignedOut(): boolean {
    return isSignedOut(this.#state);
  }

  /** The session that the deployment has confirmed, `ended`, or `undefined` while that is in doubt. */
  get verdict(): Session | "ended" | undefined {
    return this.isSignedOut ? "ended" : this.state === "confirmed" ? sessionOf(this.#state) : undefined;
  }

  /**
   * Admits a post that the user has just submitted. Returns a function that gives its state in the outbox, because the
   * answer of a check can arrive while its files are being stored. See `admitAction` for `typedText`.
   *
   * @throws `unauthenticated` if the user is signed out.
   */
  admitPost(typedText: string | undefined): () => EntryState {
    // A `storage` event may still be on its way.
    this.dispatch({ kind: "note" });
    if (this.isSignedOut) throw signedOutError();
    if (!this.guardsActions || !mustHoldPost(this.#state, typedText)) return () => ({ kind: "queued" });
    const session = sessionOf(this.#state);
    const endings = this.#endings;
    return () => {
      const verdict = this.#endings === endings ? this.verdict : "ended";
      return verdict === undefined ? { kind: "held", session } : afterLoginCheck(session, verdict);
    };
  }

  /** Calls `listener` synchronously when the user is signed out or in again, and when the sign-out becomes final. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Checks the login unless that has just been done, because the user may be about to reply to a card. */
  expectCardReply(): void {
    this.dispatch({ kind: "card", draft: this.#page.draft });
  }

  /**
   * Runs `action` as soon as the tab may act in the user's name, and after any earlier actions. Rejects with
   * `unauthenticated` if the user is signed out, or with the signal's reason while it waits. See `admitAction` for
   * `typedText`.
   */
  guard<T>(action: () => Promise<T>, typedText?: string, signal?: AbortSignal): Promise<T> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(signal?.reason);
      const run = (): void => {
        signal?.removeEventListener("abort", onAbort);
        if (signal?.aborted) onAbort();
        else if (this.isSignedOut) reject(signedOutError());
        else resolve(action());
      };
      signal?.addEventListener("abort", onAbort);
      this.#waiting.push({ typedText, run });
      // A `storage` event may still be on its way.
      this.dispatch({ kind: "note" });
    });
  }

  dispatch(input: LoginInput): void {
    const before = this.#state;
    const facts = { now: Date.now(), note: this.notes.read() };
    // A stopped watcher follows only its own tab's sign-out, which works on a closed endpoint too.
    const isHeard = !this.#isStopped || input.kind === "left";
    const state = (this.#state = isHeard ? reduceLogin(before, input, facts) : before);
    if (isHeard && state.note && state.note !== facts.note) this.notes.write(state.note.state, state.note.at);
    if (isSignedOut(state) && !isSignedOut(before)) this.#endings += 1;
    if (state.check?.number !== before.check?.number) this.#startRequest();
    if (state.check !== before.check || state.status !== before.status) this.#scheduleTimer();
    if (state.status !== before.status || (input.kind === "answer" && input.answer === "same-user")) this.onVerdict();
    if (state.status !== before.status && (isSignedOut(state) || isSignedOut(before)))
      for (const listener of this.#listeners) listener();
    this.#runAdmitted();
  }

  /** Stops checking the login. Call it once the endpoint has closed, so that it rejects the actions that still wait. */
  stop(): void {
    this.#isStopped = true;
    this.#page.stop();
    this.#stopWatchingNotes();
    this.#request?.abort();
    this.#cancelTimer?.();
    this.#runAdmitted();
  }

  #runAdmitted(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (!this.#isStopped && admitAction(this.#state, next.typedText) === "wait") return;
      this.#waiting.shift();
      next.run();
    }
  }

  /** Cancels the request in flight, and sends the one for the current check, if there is one. */
  #startRequest(): void {
    this.#request?.abort();
    const check = this.#state.check?.number;
    if (check === undefined) return;
    const { signal } = (this.#request = new AbortController());
    void fetchLogin(this.#connection, this.#user, signal)
      .then(
        (): LoginAnswer => "same-user",
        (thrown: unknown): LoginAnswer => (isNoLogin(thrown) ? "somebody-else" : "unreachable"),
      )
      .then((answer) => this.dispatch({ kind: "answer", check, answer }));
  }

  /** Starts the timer after which the current check is overdue, or else the one for the next routine check. */
  #scheduleTimer(): void {
    this.#cancelTimer?.();
    const { check, status } = this.#state;
    const page = globalThis.document as Document | undefined;
    if (status === "signed-out") return;
    if (check?.isOverdue === false)
      this.#cancelTimer = startTimer(() => this.dispatch({ kind: "overdue", check: check.number }), OFFLINE_AFTER_MS);
    // A hidden page stops here, and checks again when it is shown.
    else if (page !== undefined || status === "ended")
      this.#cancelTimer = startTimer(
        () => page?.hidden || this.dispatch({ kind: "routine" }),
        routineDelayMs(this.#state),
      );
  }
}
