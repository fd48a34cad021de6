import { ConclaveError, SendError } from "../errors.js";
import { describeError } from "../util/foreign_error.js";
import { isError } from "../util/kinds.js";
import { startTimer } from "../util/timer.js";
/** The pause before opening again doubles between these. */
const RETRY_MS = { min: 1_000, max: 30_000 };
export const OPENING = { status: "opening" };
export class Session {
  #opener;
  #listeners = new Set();
  #state = OPENING;
  /** Ends the current attempt, or the pause before it. `undefined` while the session is stopped. */
  #cancel;
  #pauseMs = 0;
  /** What the last attempt opened. It stays after its end, because another user may be logged in by the time of a reset. */
  #opened;
  #resetting;
  constructor(opener) {
    this.#opener = opener;
  }
  get = () => this.#state;
  subscribe = (listener) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };
  /** Opens the endpoint, in a later task: StrictMode starts, stops and starts at once, and must open it only once. */
  start() {
    this.#openAfter(0);
  }
  /** Closes the endpoint, also one that is still opening. The session can be started again. */
  stop() {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#set(OPENING);
  }
  /** Opens again after a failure. */
  retry = () => {
    if (this.#state.status !== "failed") return;
    this.#set(OPENING);
    this.start();
  };
  /** Deletes the store, and opens a new one unless the session is stopped. If the store cannot be deleted, it is opened again. */
  reset = () => (this.#resetting ??= this.#reset().finally(() => (this.#resetting = undefined)));
  async #reset() {
    if (this.#opener.reset === undefined)
      throw new ConclaveError("invalid-options", "reset an `endpoint` with `Endpoint.reset`");
    const endpoint = this.#opened;
    let isWanted = this.#cancel !== undefined;
    this.stop();
    if (isWanted) this.#cancel = () => (isWanted = false);
    try {
      await endpoint?.close();
      await this.#opener.reset(endpoint);
    } finally {
      if (isWanted) this.start();
    }
  }
  #openAfter(delayMs) {
    this.#cancel?.();
    const attempt = new AbortController();
    const cancelTimer = startTimer(() => void this.#run(attempt.signal), delayMs);
    this.#cancel = () => {
      cancelTimer();
      attempt.abort();
    };
  }
  async #run(signal) {
    const failure = await this.#use(signal).catch((thrown) => thrown);
    if (signal.aborted) return;
    this.#set({ status: "failed", error: isError(failure) ? failure : new Error(describeError(failure)) });
    if (!(this.#opener.reset && failure instanceof ConclaveError && failure.retryable)) return;
    this.#pauseMs = Math.min(Math.max(2 * this.#pauseMs, RETRY_MS.min), RETRY_MS.max);
    this.#openAfter(this.#pauseMs);
  }
  /** Follows the endpoint until the signal aborts or the endpoint ends. Returns the reason for its end. */
  async #use(signal) {
    this.#opened = undefined;
    const endpoint = await this.#opener.open(signal);
    if (!signal.aborted) this.#opened = endpoint;
    this.#pauseMs = 0;
    for await (const _ of endpoint.events({ signal })) {
      const { state, isRetired } = endpoint.state.connection;
      if (signal.aborted || (isRetired ? "retired" : state) === this.#state.status) continue;
      const error = isRetired && new SendError("device-retired", "this device is retired");
      this.#set(error ? { status: "retired", endpoint, error } : { status: state, endpoint });
    }
    if (signal.aborted) return this.#opener.reset && endpoint.close();
    return (await endpoint.closed) ?? new ConclaveError("closed", "the endpoint was closed");
  }
  #set(state) {
    this.#state = state;
    for (const listener of [...this.#listeners]) listener();
  }
}
