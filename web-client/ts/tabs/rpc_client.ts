/**
 * Several tabs can open one store, but only one of them, the *owner*, runs the engine. So every call of an endpoint is a remote procedure
 * call, also in the owner's own tab. This sends a tab's calls to one owner, and matches the responses. Each new owner gets a new
 * instance.
 */
import type { Level } from "../rules/log/logger.js";
import { fromCore } from "../wasm/core_errors.js";
import { Deferred } from "../rules/util/deferred.js";
import type { Watcher } from "../owner/messages.js";
import { IN_FLIGHT_MAX, type SendMessage, type TabMessage } from "./protocol.js";
import { tooManyCalls } from "./call_errors.js";

/** The rejection of a call whose owner went away. The call should be sent to the next owner. */
export const DISCONNECTED = Symbol("the owner is gone");

/** Shared by all clients in this context, so that a late response to an earlier client matches no call of a later one. */
let lastNumber = 0;

export class RpcClient {
  /** Names the owner's period of ownership. */
  readonly epoch: string;
  readonly disconnected = new Deferred();
  /** `undefined` after `disconnect`. */
  #post: SendMessage | undefined;
  readonly #pending = new Map<number, Deferred<unknown>>();
  readonly #watchers = new Map<number, (message: TabMessage & { kind: "events" }) => void>();

  constructor(epoch: string, post: SendMessage) {
    this.epoch = epoch;
    this.#post = post;
  }

  /** Rejects with {@link DISCONNECTED} if the owner goes away before it responds. */
  call(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    if (this.#post === undefined) return Promise.reject(DISCONNECTED);
    if (this.#pending.size + this.#watchers.size >= IN_FLIGHT_MAX) return Promise.reject(tooManyCalls(operation));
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

  /** Returns a function that stops watching. If a message shows that one was lost, the watch begins again, as it would at a new owner. */
  watch(watcher: Watcher, logLevels: readonly Level[] = []): () => void {
    const { epoch } = this;
    let number: number;
    const stop = (): void => {
      this.#watchers.delete(number);
      this.#post?.({ kind: "abort", epoch, number });
    };
    const start = (): void => {
      let received = 0;
      number = ++lastNumber;
      this.#watchers.set(number, ({ offset, events }) => {
        if (offset !== received) {
          stop();
          return start();
        }
        received += events.length;
        watcher(events as Parameters<Watcher>[0]);
      });
      this.#post?.({ kind: "call", epoch, number, operation: "watch", args: logLevels });
    };
    start();
    return stop;
  }

  /** Handles a message from the owner. */
  receive(message: TabMessage): void {
    if (message.kind === "response") this.#remove(message.number)?.resolve(message.result);
    else if (message.kind === "failure") this.#remove(message.number)?.reject(fromCore(message.failure));
    else if (message.kind === "events") this.#watchers.get(message.number)?.(message);
  }

  /** Call this when the owner is gone, or when this tab leaves it. */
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
