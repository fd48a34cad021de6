/**
 * Sends a tab's calls to the store owner and matches up the responses. Several tabs can open a store but only the owner
 * runs the engine, so every endpoint call is a remote procedure call, even in the owning tab. Each new owner gets a new
 * client.
 */
import { deserializeError } from "../wasm/core_errors.js";
import { Deferred } from "../rules/util/deferred.js";
import { IN_FLIGHT_MAX, type SendMessage, type TabMessage, type WatchOperation, type WatchReport } from "./protocol.js";
import { tooManyCallsError } from "./call_errors.js";

/** The rejection reason for a call whose store owner went away. The call should be resent to the next owner. */
export const DISCONNECTED = Symbol("the owner is gone");

/**
 * The last call number issued. Shared by all clients in this JavaScript context, so that a late response to an earlier
 * client cannot match a later client's call.
 */
let lastNumber = 0;

/** A subscription to the store owner's events or to a view. */
export interface Watcher {
  readonly operation: WatchOperation;
  /** Returns the arguments with which to start the watch, or to start it again. */
  readonly getArguments: () => readonly unknown[];
  readonly onReport: (report: never) => void;
}

export class RpcClient {
  /** The id of the store owner's term of ownership. */
  readonly epoch: string;
  readonly disconnected = new Deferred();
  /** Sends a message to the store owner. `undefined` after `disconnect`. */
  #post: SendMessage | undefined;
  readonly #pending = new Map<number, Deferred<unknown>>();
  /** The running watches, by the number of their call. */
  readonly #watchers = new Map<number, Watcher>();
  /** The number of reports that the store owner has sent so far. */
  #reports = 0;

  constructor(epoch: string, post: SendMessage) {
    this.epoch = epoch;
    this.#post = post;
  }

  /**
   * Calls `operation` on the store owner. Rejects with {@link DISCONNECTED} if the owner goes away before responding.
   */
  call(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    if (this.#post === undefined) return Promise.reject(DISCONNECTED);
    if (this.#pending.size >= IN_FLIGHT_MAX) return Promise.reject(tooManyCallsError(operation));
    const { epoch } = this;
    const number = ++lastNumber;
    const response = new Deferred<unknown>();
    this.#pending.set(number, response);
    const abort = (): void => {
      this.#post?.({ kind: "abort", epoch, number });
      this.#remove(number)?.reject(signal?.reason);
    };
    this.#post({ kind: "call", epoch, number, operation, args });
    if (signal === undefined) return response.promise;
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    return response.promise.finally(() => signal.removeEventListener("abort", abort));
  }

  /** Starts a watch, which first reports the current state. */
  watch(watcher: Watcher): void {
    const number = ++lastNumber;
    this.#watchers.set(number, watcher);
    this.#post?.({
      kind: "call",
      epoch: this.epoch,
      number,
      operation: watcher.operation,
      args: watcher.getArguments(),
    });
  }

  unwatch(watcher: Watcher): void {
    const [number] = [...this.#watchers].find(([, running]) => running === watcher) ?? [];
    if (number !== undefined && this.#watchers.delete(number))
      this.#post?.({ kind: "abort", epoch: this.epoch, number });
  }

  /** Handles a message from the store owner. */
  receive(message: TabMessage): void {
    if (message.kind === "response") this.#remove(message.number)?.resolve(message.result);
    else if (message.kind === "failure") this.#remove(message.number)?.reject(deserializeError(message.failure));
    else if (message.kind === "events") this.#receiveReports(message);
  }

  /** Passes reports to their watchers. If a message has been lost, restarts every watch as a new owner would. */
  #receiveReports({ offset, events }: TabMessage & { kind: "events" }): void {
    const hasGap = offset !== this.#reports;
    this.#reports = offset + events.length;
    for (const watcher of hasGap ? [...this.#watchers.values()] : []) {
      this.unwatch(watcher);
      this.watch(watcher);
    }
    for (const [number, report] of events as WatchReport[]) this.#watchers.get(number)?.onReport(report as never);
  }

  /**
   * Rejects all pending calls with `DISCONNECTED` and drops the watchers. Call it when the store owner is gone, or when
   * this tab detaches from it.
   */
  disconnect(): void {
    this.#post = undefined;
    this.#watchers.clear();
    for (const number of this.#pending.keys()) this.#remove(number)?.reject(DISCONNECTED);
    this.disconnected.resolve();
  }

  #remove(number: number): Deferred<unknown> | undefined {
    const response = this.#pending.get(number);
    this.#pending.delete(number);
    return response;
  }
}
