/**
 * The endpoint's lifecycle, as an observable state machine. It is independent of React, because React mounts and
 * unmounts at will, whereas an endpoint opens slowly and can fail. A session opens the endpoint, reports its connection
 * status, and reopens it with exponential backoff after a retryable failure. Start at `#run`.
 */
import type { SignOutOptions } from "../app/signing_out.js";
import { isNoLogin } from "../deployment/login.js";
import { waitForCloseError } from "../endpoint/close_error.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { startTimer } from "../time/timer.js";
import { ConclaveError, invalidOptionsError, signedOutError, storageFullError } from "../rules/errors.js";
import type { ConnectionEvent } from "../rules/events.js";
import type { AgentAddress } from "../rules/types.js";
import { linkedController } from "../rules/util/abort.js";
import { describeError } from "../rules/util/foreign_error.js";
import { isError } from "../rules/util/type_guards.js";
import { backoffMs } from "../rules/util/time.js";
import type { SessionLogin } from "./session_login.js";

/** The exponential backoff after a failure to open. */
const RETRY_MS = { first: 1_000, longest: 30_000 };

export type SessionState =
  /**
   * The endpoint is opening. `early` gives read access to it while its store is still being verified, and only
   * conversation views can use it.
   */
  | { readonly status: "opening"; readonly endpoint?: undefined; readonly error?: undefined; readonly early?: Endpoint }
  | { readonly status: ConnectionEvent["state"]; readonly endpoint: Endpoint; readonly error: Error | undefined }
  | { readonly status: "retired"; readonly endpoint: Endpoint; readonly error: Error }
  | { readonly status: "failed"; readonly endpoint?: undefined; readonly error: Error };

export const OPENING: SessionState = { status: "opening" };

/** The functions with which a session opens its endpoint, signs out and deletes its store. */
export interface EndpointOpener {
  /** Whether the endpoint belongs to a logged-in user. */
  readonly hasLogin: boolean;
  /** Follows that login while there is no endpoint. Absent if the app owns the endpoint. */
  readonly login?: SessionLogin | undefined;
  /** Opens the endpoint. `requestedAt` is when the app last asked for that, as opposed to an automatic retry. */
  open(signal: AbortSignal, onReadable: (endpoint: Endpoint) => void, requestedAt: number): Promise<Endpoint>;
  /** Signs out the user of `endpoint` or, if that is `undefined`, of the endpoint that has not opened. */
  signOut(endpoint: Endpoint | undefined, options: SignOutOptions | undefined): Promise<void>;
  /**
   * Deletes the store of `closed` or, if that is `undefined`, the store that failed to open. Absent if the app owns the
   * endpoint and closes it itself.
   */
  deleteStore?(closed: Endpoint | undefined): Promise<void>;
}

/** Returns the state of a session whose endpoint is open. */
function stateOf(endpoint: Endpoint): SessionState {
  const { state, reason } = endpoint.state.connection;
  // The endpoint stays open, because it resumes by itself, but the app must not show anything from it.
  if (reason === "signed-out") return { status: "failed", error: signedOutError() };
  if (reason === "retired")
    return { status: "retired", endpoint, error: new ConclaveError("device-retired", "this device is retired") };
  return { status: state, endpoint, error: reason === "storage-full" ? storageFullError() : undefined };
}

export class EndpointSession {
  readonly #opener: EndpointOpener;
  readonly #listeners = new Set<() => void>();
  #state = OPENING;
  /**
   * Cancels the current attempt to open the endpoint, or the delay before it. `undefined` while the session is stopped.
   */
  #cancel: (() => void) | undefined;
  /** The number of failed attempts since the endpoint last opened successfully. */
  #failures = 0;
  /**
   * The endpoint opened by the last attempt. It is kept after closing so that a reset deletes the right store, even if
   * another user has logged in by then.
   */
  #opened: Endpoint | undefined;
  #lastAddress: AgentAddress | undefined;
  #deletion: Promise<void> | undefined;
  /** When the session was last started, in milliseconds since the epoch. */
  #startedAt = 0;

  constructor(opener: EndpointOpener) {
    this.#opener = opener;
  }

  /**
   * The address of the agent that was most recently open or readable. It is kept after a failure, but cleared by a
   * reset and while the user is signed out.
   */
  get lastAddress(): AgentAddress | undefined {
    return this.#lastAddress;
  }

  /** Whether the session is running, and has an endpoint that is open or may resume. */
  get isStarted(): boolean {
    const login = this.#opened && internalsOf(this.#opened).login;
    return this.#cancel !== undefined && (!this.isSignedOut || login?.state === "ended");
  }

  /** Whether the session has failed because its user is not signed in. */
  get isSignedOut(): boolean {
    return this.#opener.hasLogin && isNoLogin(this.#state.error);
  }

  readonly get = (): SessionState => this.#state;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /**
   * Schedules the endpoint to open in a later task. StrictMode calls start, stop and start in immediate succession, and
   * the endpoint must open only once.
   */
  start(): void {
    this.#startedAt = Date.now();
    this.#openAfter(0);
  }

  /** Closes the endpoint, even if it is still opening. The session can be started again. */
  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#setState(OPENING);
  }

  /** Resolves with the endpoint once it has opened, or rejects if the session has failed. */
  async whenOpen(): Promise<Endpoint> {
    while (this.#state.status === "opening") {
      await new Promise<void>((resolve) => {
        const stop = this.subscribe(() => (stop(), resolve()));
      });
    }
    if (this.#state.status === "failed") throw this.#state.error;
    return this.#state.endpoint;
  }

  /** Reopens the endpoint after a failure. */
  readonly retry = (): void => {
    if (this.#state.status !== "failed") return;
    this.#setState(OPENING);
    this.start();
  };

  /** Signs the user out of every tab, whatever the state of the endpoint. */
  readonly signOut = async (options?: SignOutOptions): Promise<void> => {
    const { endpoint } = this.#state;
    const startedAt = this.#startedAt;
    await this.#opener.signOut(endpoint, options);
    // The user may have signed in again while the store was being sealed.
    if (this.#cancel !== undefined && this.#state.status === "opening" && this.#startedAt === startedAt)
      this.#setState({ status: "failed", error: signedOutError() });
  };

  /**
   * Deletes the store, and opens a new one unless the session is stopped. If deletion fails, the existing store is
   * reopened.
   */
  readonly deleteStoreAndReopen = (): Promise<void> =>
    (this.#deletion ??= this.#deleteStoreAndReopen().finally(() => (this.#deletion = undefined)));

  async #deleteStoreAndReopen(): Promise<void> {
    if (this.#opener.deleteStore === undefined)
      throw invalidOptionsError("an endpoint passed as a prop must be deleted with `Endpoint.deleteStore`");
    const endpoint = this.#opened;
    let isWanted = this.#cancel !== undefined;
    // Forget the deleted agent's address, or the chat would keep showing its draft.
    this.#lastAddress = undefined;
    this.stop();
    if (isWanted) this.#cancel = () => (isWanted = false);
    try {
      await endpoint?.close();
      await this.#opener.deleteStore(endpoint);
    } finally {
      if (isWanted) this.start();
    }
  }

  /** Replaces the current attempt. Returns a signal that aborts when the new one starts or is cancelled. */
  #openAfter(delayMs: number): AbortSignal {
    this.#cancel?.();
    const attempt = new AbortController();
    const waiting = linkedController(attempt.signal);
    const cancelTimer = startTimer(() => {
      waiting.abort();
      void this.#run(attempt.signal);
    }, delayMs);
    this.#cancel = () => {
      cancelTimer();
      attempt.abort();
    };
    return waiting.signal;
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { login } = this.#opener;
    // The app's session is still valid, so the app would show the user's data until opening has failed.
    const isLogoutPending = login !== undefined && (await login.isLogoutPending());
    if (signal.aborted) return;
    if (isLogoutPending && !this.isSignedOut) this.#setState({ status: "failed", error: signedOutError() });
    const failure = await this.#openAndTrack(signal).catch((thrown: unknown) => thrown);
    if (signal.aborted) return;
    this.#setState({ status: "failed", error: isError(failure) ? failure : new Error(describeError(failure)) });
    if (signal.aborted || this.#opener.deleteStore === undefined) return;
    const isRetryable = failure instanceof ConclaveError && failure.retryable;
    const waiting = isRetryable ? this.#openAfter(backoffMs(RETRY_MS, ++this.#failures)) : signal;
    login?.watch(this.isSignedOut, () => this.#openAfter(0), waiting);
  }

  /**
   * Opens the endpoint and tracks its connection status until the signal aborts or the endpoint ends. Returns the
   * reason why it ended.
   */
  async #openAndTrack(signal: AbortSignal): Promise<unknown> {
    this.#opened = undefined;
    const showEarly = (early: Endpoint): void => {
      if (signal.aborted) return;
      this.#opened = early;
      // During an automatic retry, keep showing the previous error, because this attempt may fail too.
      if (this.#state.status === "opening") this.#setState({ status: "opening", early });
    };
    const endpoint = await this.#opener.open(signal, showEarly, this.#startedAt);
    if (!signal.aborted) this.#opened = endpoint;
    this.#failures = 0;
    for await (const _ of endpoint.events({ signal })) {
      const next = stateOf(endpoint);
      const { status, error } = this.#state;
      const isShown =
        next.status === "failed"
          ? this.isSignedOut
          : next.status === status && (next.error === undefined) === (error === undefined);
      if (!signal.aborted && !isShown) this.#setState(next);
    }
    if (signal.aborted) return this.#opener.deleteStore && endpoint.close();
    return waitForCloseError(endpoint);
  }

  #setState(state: SessionState): void {
    this.#state = state;
    this.#lastAddress = (state.status === "opening" ? state.early : state.endpoint)?.address ?? this.#lastAddress;
    if (this.isSignedOut) this.#lastAddress = undefined;
    for (const listener of [...this.#listeners]) listener();
  }
}
