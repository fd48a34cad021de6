/**
 * The tab that runs the engine, the store's *owner*, can go away before it answers a call. So a tab keeps its unanswered calls here, and
 * sends them to each next owner in the order in which they were made.
 *
 * Nothing here awaits before it sends: promises that wait for the same event can resume in a different order than they began.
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
  /** Resolves when the last owner that received the call has answered or is gone. */
  attempt?: Promise<void>;
}

/** The calls of a loop over the deliveries wait for the end of a pause. Their failure would end a loop that nobody starts again. */
const outlasts = ({ isPause }: Ended, operation: string, [, waits]: readonly unknown[]): boolean =>
  isPause && (operation === "acknowledge" || (operation === "peek" && waits === true));

export class CallQueue {
  readonly #unanswered = new Set<Queued>();
  #rpc: Owner | undefined;
  #ended: Ended | undefined;

  /** Sends a call to the owner, and again to each next owner until one answers. */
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

  /** Sends every unanswered call to a new owner. */
  connect(rpc: Owner): void {
    this.#rpc = rpc;
    if (this.#ended?.isPause) this.#ended = undefined;
    for (const queued of [...this.#unanswered]) this.#send(queued);
  }

  /** Holds new calls back until the next {@link connect}. */
  disconnect(): void {
    this.#rpc = undefined;
  }

  /** Fails every unanswered and every later call; after a pause, only until {@link connect}. The `RpcClient` must be disconnected already. */
  end(ended: Ended): void {
    this.#ended = ended;
    for (const { operation, args, attempt, reject } of this.#unanswered) {
      if (outlasts(ended, operation, args)) continue;
      // An answer that has just arrived wins: only the owner knows whether a post was stored.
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
