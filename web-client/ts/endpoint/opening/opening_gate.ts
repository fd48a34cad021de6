/**
 * Holds back the calls of an endpoint that the app has received through `onReadable`, until `Endpoint.open` has
 * succeeded (decision 0085). The store owner cannot do that alone, because this tab's address and credential are
 * checked after the store. Views, and the few reads that they need, pass.
 */
import { EARLY_OPERATIONS } from "../../owner/early_read_server.js";
import { ConclaveError } from "../../rules/errors.js";
import { Deferred } from "../../rules/util/deferred.js";
import { EndpointEndReason } from "../../tabs/call_errors.js";
import { CallQueue } from "../../tabs/call_queue.js";
import { ClientDecorator, type EndpointClient } from "../../tabs/endpoint_client.js";

export class OpeningGate extends ClientDecorator {
  /** `refused` means that `Endpoint.open` has rejected, and that nothing read earlier may still be shown. */
  phase: "checking" | "open" | "refused" = "checking";
  readonly #opened = new Deferred();
  /** Resolves when the endpoint is open and its `state` is complete. Rejects with the error of `Endpoint.open`. */
  readonly opened = this.#opened.promise;
  override readonly closed = this.opened.then(
    () => this.inner.closed,
    (error: ConclaveError) => (error.code === "closed" ? undefined : error),
  );
  readonly #held = new CallQueue();

  override readonly call: EndpointClient["call"] = (operation, args, signal) => {
    const isEarly = this.phase === "checking" && (operation === "updateView" || EARLY_OPERATIONS.includes(operation));
    if (this.phase === "open" || isEarly) return this.inner.call(operation, args, signal);
    return this.#held.call(operation, args, signal) as never;
  };

  /** Marks the endpoint as open, and releases the held calls. */
  markOpen(): void {
    this.phase = "open";
    this.#held.connect(this.inner as never);
    this.#opened.resolve();
  }

  /**
   * Marks opening as failed, and rejects the held calls. `thrown` is what `Endpoint.open` rejects with, having already
   * closed the client: either a `ConclaveError` or the abort reason of the app's signal.
   */
  markFailed(thrown: unknown): void {
    const ended = new EndpointEndReason(thrown instanceof ConclaveError ? thrown : undefined);
    this.phase = "refused";
    this.#held.end(ended);
    this.#opened.reject(ended.errorForOpening());
  }
}
