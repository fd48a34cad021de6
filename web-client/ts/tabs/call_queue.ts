/**
 * Queues a tab's calls until they get a response. The store owner (the tab that runs the engine) can disappear before
 * responding, so pending calls are resent to each new owner in their original order.
 *
 * Nothing here awaits before sending, because promises that wait for the same event can resume out of order.
 */
import { abortable } from "../rules/util/abort.js";
import { Deferred } from "../rules/util/deferred.js";
import { IN_FLIGHT_MAX } from "./protocol.js";
import { type EndpointEndReason, tooManyCallsError } from "./call_errors.js";
import { DISCONNECTED, type RpcClient } from "./rpc_client.js";

type StoreOwnerRpcClient = Pick<RpcClient, "call">;

interface QueuedCall {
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
const shouldWaitDuringPause = (
  { isPause }: EndpointEndReason,
  operation: string,
  [, waits]: readonly unknown[],
): boolean =>
  isPause && (operation === "acknowledge" || operation === "checkAuthor" || (operation === "peek" && waits === true));

export class CallQueue {
  readonly #pending = new Set<QueuedCall>();
  #rpc: StoreOwnerRpcClient | undefined;
  #endReason: EndpointEndReason | undefined;

  /** Sends a call to the store owner, and resends it to each new owner until one responds. */
  async call(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    signal?.throwIfAborted();
    if (this.#endReason !== undefined && !shouldWaitDuringPause(this.#endReason, operation, args))
      throw this.#endReason.errorFor(operation, false);
    if (this.#pending.size >= IN_FLIGHT_MAX) throw tooManyCallsError(operation);
    const { promise: response, resolve, reject } = new Deferred<unknown>();
    const queued: QueuedCall = { operation, args, signal, resolve, reject };
    this.#pending.add(queued);
    this.#send(queued);
    return abortable(response, signal).finally(() => this.#pending.delete(queued));
  }

  /** Switches to a new store owner and sends it every pending call. */
  connect(rpc: StoreOwnerRpcClient): void {
    this.#rpc = rpc;
    if (this.#endReason?.isPause) this.#endReason = undefined;
    for (const queued of [...this.#pending]) this.#send(queued);
  }

  /** Holds new calls back until the next {@link connect}. */
  disconnect(): void {
    this.#rpc = undefined;
  }

  /**
   * Rejects all pending and future calls. If `endReason` is only a pause, this lasts until the next {@link connect}.
   * The `RpcClient` must already be disconnected.
   */
  end(endReason: EndpointEndReason): void {
    this.#endReason = endReason;
    for (const { operation, args, attempt, reject } of this.#pending) {
      if (shouldWaitDuringPause(endReason, operation, args)) continue;
      // Let a response that has just arrived take precedence, because only the store owner knows whether a post was
      // stored.
      void Promise.resolve(attempt).then(() => reject(endReason.errorFor(operation, attempt !== undefined)));
    }
  }

  #send(queued: QueuedCall): void {
    const { operation, args, signal, resolve, reject } = queued;
    if (this.#rpc === undefined || signal?.aborted === true) return;
    queued.attempt = this.#rpc.call(operation, args, signal).then(resolve, (thrown: unknown) => {
      if (thrown !== DISCONNECTED) reject(thrown);
    });
  }
}
