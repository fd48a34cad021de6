/**
 * Queues a tab's calls until they get a response. The store owner (the tab that runs the engine) can disappear before
 * responding, so pending calls are resent to each new owner in their original order.
 *
 * Nothing here awaits before sending, because promises that wait for the same event can resume out of order.
 */
import { abortable } from "../rules/util/abort.js";
import { Deferred } from "../rules/util/deferred.js";
import { IN_FLIGHT_MAX } from "./protocol.js";
import { type Ended, tooManyCalls } from "./call_errors.js";
import { DISCONNECTED, type RpcClient } from "./rpc_client.js";

type Owner = Pick<RpcClient, "call">;

interface Queued {
  readonly operation: string;
  readonly args: readonly unknown[];
  readonly signal: AbortSignal | undefined;
  readonly resolve: (result: unknown) => void;
  readonly reject: (reason: unknown) => void;
  /** Resolves once the last store owner that was sent this call has responded or gone away. */
  attempt?: Promise<void>;
}

/**
 * Returns whether a call should wait, instead of failing, while the endpoint is paused because storage is full. This
 * applies to the calls that a loop over deliveries makes, because an error would end the loop and nothing would restart
 * it.
 */
const outlasts = ({ isPause }: Ended, operation: string, [, waits]: readonly unknown[]): boolean =>
  isPause && (operation === "acknowledge" || (operation === "peek" && waits === true));

export class CallQueue {
  readonly #unanswered = new Set<Queued>();
  #rpc: Owner | undefined;
  #ended: Ended | undefined;

  /** Sends a call to the store owner, and resends it to each new owner until one responds. */
  async call(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    signal?.throwIfAborted();
    if (this.#ended !== undefined && !outlasts(this.#ended, operation, args))
      throw this.#ended.errorFor(operation, false);
    if (this.#unanswered.size >= IN_FLIGHT_MAX) throw tooManyCalls(operation);
    const { promise: answer, resolve, reject } = new Deferred<unknown>();
    const queued: Queued = { operation, args, signal, resolve, reject };
    this.#unanswered.add(queued);
    this.#send(queued);
    return abortable(answer, signal).finally(() => this.#unanswered.delete(queued));
  }

  /** Switches to a new store owner and sends it every pending call. */
  connect(rpc: Owner): void {
    this.#rpc = rpc;
    if (this.#ended?.isPause) this.#ended = undefined;
    for (const queued of [...this.#unanswered]) this.#send(queued);
  }

  /** Holds new calls back until the next {@link connect}. */
  disconnect(): void {
    this.#rpc = undefined;
  }

  /**
   * Rejects all pending and future calls. If `ended` is only a pause, this lasts until the next {@link connect}. The
   * `RpcClient` must already be disconnected.
   */
  end(ended: Ended): void {
    this.#ended = ended;
    for (const { operation, args, attempt, reject } of this.#unanswered) {
      if (outlasts(ended, operation, args)) continue;
      // Let a response that has just arrived take precedence, because only the store owner knows whether a post was
      // stored.
      void Promise.resolve(attempt).then(() => reject(ended.errorFor(operation, attempt !== undefined)));
    }
  }

  #send(queued: Queued): void {
    const { operation, args, signal, resolve, reject } = queued;
    if (this.#rpc === undefined || signal?.aborted === true) return;
    queued.attempt = this.#rpc.call(operation, args, signal).then(resolve, (thrown: unknown) => {
      if (thrown !== DISCONNECTED) reject(thrown);
    });
  }
}
