/**
 * Tracks whether a device's user is still signed in, for one tab. An open stream does not notice a deleted cookie, so
 * the watcher asks the deployment afresh whenever the login may have changed. Start at `#check`.
 */
import type { Connection } from "../../backend/transport/connection.js";
import { OFFLINE_AFTER_MS } from "../../deployment/deployment.js";
import { fetchLogin, isNoLogin, type Login } from "../../deployment/login.js";
import type { ConnectionEvent } from "../../rules/events.js";
import type { UserAddress } from "../../rules/types.js";
import { Deferred } from "../../rules/util/deferred.js";
import { backoffMs } from "../../rules/util/time.js";
import { startTimer } from "../../time/timer.js";
import { isRecordedSince, LoginRecord, onPossibleLoginChange } from "./login_record.js";

/** How often a visible page checks a login that was valid. */
const SIGNED_IN_CHECK_MS = 60_000;

/** The exponential backoff between checks of a login that has ended. */
const ENDED_CHECK_MS = { first: 1_000, longest: 30_000 };

/**
 * The login as this tab knows it:
 *
 * - `signed-in`: no answer has shown otherwise;
 * - `ended`: the login has ended or belongs to another user, and the same user may sign in again;
 * - `leaving`: this tab is running `signOut`, which still needs the endpoint;
 * - `signed-out`: the user has signed out, and the endpoint must close. This state is final.
 */
export type LoginState = "signed-in" | "ended" | "leaving" | "signed-out";

export class LoginWatcher {
  readonly record: LoginRecord;
  /** The app's function that ends its session. */
  readonly logOut: (() => unknown) | undefined;
  readonly #connection: Connection;
  readonly #user: UserAddress;
  readonly #listeners: (() => void)[] = [];
  readonly #stopWatching = onPossibleLoginChange((isRecordChange) => this.#check(isRecordChange));
  #state: LoginState = "signed-in";
  /** Cancels the check in flight, or the wait for the next one. */
  #cancel: (() => void) | undefined;
  #checking: Deferred | undefined;
  /** The number of checks since the state last changed. */
  #checks = 0;
  #isStopped = false;

  constructor(connection: Connection, login: Login, logOut: (() => unknown) | undefined) {
    this.#connection = connection;
    this.#user = login.user;
    this.record = new LoginRecord(login);
    this.logOut = logOut;
    this.#scheduleCheck();
    // Another tab may have signed out since the login was admitted.
    if (this.record.entry !== undefined) queueMicrotask(() => this.#check());
  }

  get state(): LoginState {
    return this.#state;
  }

  /** Whether the user's content must be hidden. */
  get isSignedOut(): boolean {
    return this.#state === "ended" || this.#state === "signed-out";
  }

  /** While a check is in flight, a promise that resolves when it has been answered or the tab seems to be offline. */
  get checking(): Promise<void> | undefined {
    return this.#checking?.promise;
  }

  /** Calls `listener` synchronously after each change of state. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /**
   * Checks the login if the engine's connection contradicts it. The engine's verdict is not enough, because it may run
   * in a tab with another credential, and reports a `credential` that failed to reach its issuer in the same way.
   */
  onConnection({ state, detail }: ConnectionEvent): void {
    if (this.#state === "ended" ? state === "online" : detail?.includes("unauthenticated")) this.#check();
  }

  /** Changes the state, unless it is final. */
  setState(state: LoginState): void {
    if (state === this.#state || this.#state === "signed-out") return;
    this.#state = state;
    this.#checks = 0;
    if (state === "ended" && this.record.entry === undefined) this.record.set("ended");
    if (state === "leaving" || state === "signed-out") this.stop();
    for (const listener of this.#listeners) listener();
  }

  /** Stops checking the login. */
  stop(): void {
    this.#isStopped = true;
    this.#stopWatching();
    this.#cancel?.();
    this.#finishWaiting(true);
  }

  /** Follows a sign-out in another tab, or else asks the deployment. Supersedes a check that is in flight. */
  #check(isRecordChange = false): void {
    if (this.#isStopped) return;
    if ((this.record.entry?.state ?? "ended") !== "ended") return this.setState("signed-out");
    this.#cancel?.();
    const attempt = new AbortController();
    this.#cancel = () => attempt.abort();
    this.#checking ??= new Deferred();
    const stopWaiting = startTimer(() => this.#finishWaiting(false), OFFLINE_AFTER_MS);
    attempt.signal.addEventListener("abort", stopWaiting);
    void this.#ask(attempt.signal, isRecordChange).then((isConfirmed) => {
      if (attempt.signal.aborted) return;
      this.#finishWaiting(isConfirmed);
      this.#scheduleCheck();
    });
  }

  /** Releases the calls that wait for a check. Without a confirmation, trusts a tab that has found the login ended. */
  #finishWaiting(isConfirmed: boolean): void {
    if (!isConfirmed && this.record.entry !== undefined) this.setState("ended");
    this.#checking?.resolve();
    this.#checking = undefined;
  }

  /** Asks the deployment, applies its answer, and returns whether that answer confirms the login. */
  async #ask(signal: AbortSignal, isRecordChange: boolean): Promise<boolean> {
    const askedAt = Date.now();
    try {
      await fetchLogin(this.#connection, this.#user, signal);
      const { entry } = this.record;
      // The answer may predate what another tab has recorded during the call.
      if (signal.aborted || (entry !== undefined && isRecordedSince(entry, askedAt + 1))) return false;
      // A tab with another credential records the end again as soon as it is cleared, so a signed-in tab must not
      // clear it in direct response. Its next check does, or the record would lock the user out while offline.
      const isOutdated = this.#state === "ended" || (entry !== undefined && !isRecordChange);
      if (isOutdated && (entry?.state ?? "ended") === "ended") {
        this.record.markSignedIn();
        this.setState("signed-in");
      }
      return true;
    } catch (thrown) {
      if (!signal.aborted && isNoLogin(thrown)) this.setState("ended");
      return false;
    }
  }

  #scheduleCheck(): void {
    this.#cancel?.();
    const page = globalThis.document as Document | undefined;
    const isEnded = this.#state === "ended";
    if (this.#isStopped || (page === undefined && !isEnded)) return;
    // A hidden page stops here, and checks again when it is shown.
    const delayMs = isEnded ? backoffMs(ENDED_CHECK_MS, ++this.#checks) : SIGNED_IN_CHECK_MS;
    this.#cancel = startTimer(() => page?.hidden || this.#check(), delayMs);
  }
}
