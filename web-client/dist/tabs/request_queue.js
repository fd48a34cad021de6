/**
 * The unanswered requests of one tab, in the order of their calls. Every owner of the store receives them in that order.
 *
 * Nothing here awaits before it sends: promises that wait for the same event can resume in a different order than they began.
 */
import { abortable } from "../util/abort.js";
import { Deferred } from "../util/deferred.js";
import { IN_FLIGHT_MAX } from "./protocol.js";
import { tooManyRequests } from "./request_errors.js";
import { DISCONNECTED } from "./rpc_client.js";
export class RequestQueue {
  #unanswered = new Set();
  #rpc;
  #ended;
  /** Sends a request to the owner, and again to each next owner until one answers. */
  async request(operation, args, signal) {
    signal?.throwIfAborted();
    if (this.#ended !== undefined) throw this.#ended.errorFor(operation, false);
    if (this.#unanswered.size >= IN_FLIGHT_MAX) throw tooManyRequests(operation);
    const { promise: answer, resolve, reject } = new Deferred();
    const queued = { operation, args, signal, resolve, reject };
    this.#unanswered.add(queued);
    this.#send(queued);
    return abortable(answer, signal).finally(() => this.#unanswered.delete(queued));
  }
  /** Sends every unanswered request to a new owner. */
  connect(rpc) {
    this.#rpc = rpc;
    for (const queued of [...this.#unanswered]) this.#send(queued);
  }
  /** Holds new requests back until the next {@link connect}. */
  disconnect() {
    this.#rpc = undefined;
  }
  /** Fails every unanswered and every later request. The `RpcClient` must be disconnected already. */
  end(ended) {
    this.#ended = ended;
    for (const { operation, attempt, reject } of this.#unanswered) {
      // An answer that has just arrived wins: only the owner knows whether a post was stored.
      void Promise.resolve(attempt).then(() => reject(ended.errorFor(operation, attempt !== undefined)));
    }
  }
  #send(queued) {
    const { operation, args, signal, resolve, reject } = queued;
    if (this.#rpc === undefined || signal?.aborted === true) return;
    queued.attempt = this.#rpc.request(operation, args, signal).then(resolve, (thrown) => {
      if (thrown !== DISCONNECTED) reject(thrown);
    });
  }
}
