/**
 * A tab's subscription to deliveries, which survives a change of store owner (the tab that runs the engine). If the
 * owner closes while this tab is reading messages, the subscription resumes with the next owner without losing or
 * repeating a delivery.
 */
import { abortable } from "../rules/util/abort.js";
import type { RawDelivery } from "../owner/raw_events.js";
import type { DeliverySubscription } from "./endpoint_client.js";
import { EndpointEndReason } from "./call_errors.js";
import { DISCONNECTED, type RpcClient } from "./rpc_client.js";

export class TabSubscription implements DeliverySubscription {
  readonly #connected: () => Promise<RpcClient>;
  readonly #free: () => void;
  /**
   * This reader's priority among the readers of all tabs; see `delivery_reader_selection.ts`. If it is `undefined`,
   * subscribing fails when another reader exists.
   */
  #rank: number | undefined;
  readonly #cancelled = new AbortController();
  /** The first attempt to subscribe. */
  #firstAttempt: Promise<void> | undefined;
  /** The store owner that currently holds this subscription, and the id that it assigned. */
  #current: { readonly rpc: RpcClient; readonly id: unknown } | undefined;
  /**
   * The tokens of deliveries that were returned but not yet acknowledged, so that they are skipped when a new store
   * owner redelivers them.
   */
  readonly #delivered = new Set<string>();

  /**
   * Creates a subscription that starts on the first `next`. `connected` resolves with the current or next connection to
   * a store owner, and `free` is called when the subscription ends.
   */
  constructor(connected: () => Promise<RpcClient>, free: () => void, rank?: number) {
    this.#connected = connected;
    this.#free = free;
    this.#rank = rank;
  }

  /** Subscribes with the current store owner, unless the endpoint has ended or the subscription has been cancelled. */
  async #subscribe(): Promise<void> {
    const wasReading = this.#current !== undefined;
    this.#current = undefined;
    try {
      while (this.#current === undefined) {
        const rpc = await abortable(this.#connected(), this.#cancelled.signal);
        const id = await rpc.call("subscribe", [this.#rank ?? null]).catch(ignoreDisconnect);
        if (id !== undefined) this.#current = { rpc, id };
      }
      // Use a rank (a priority among readers) from now on. Subscribing without one is exclusive, so it would fail if
      // another reader reached the next store owner first.
      this.#rank ??= 0;
      // `cancel` was called while subscribing.
      if (this.#cancelled.signal.aborted) await this.cancel();
    } catch (thrown) {
      this.#free();
      if (thrown instanceof EndpointEndReason && thrown.failure !== undefined)
        throw thrown.errorFor("next", wasReading);
      if (!(thrown instanceof EndpointEndReason) && !this.#cancelled.signal.aborted) throw thrown;
    }
  }

  async next(): Promise<RawDelivery | undefined> {
    const { signal } = this.#cancelled;
    await (this.#firstAttempt ??= this.#subscribe());
    while (!signal.aborted && this.#current !== undefined) {
      const { rpc, id } = this.#current;
      const delivery = (await rpc.call("next", [id]).catch(ignoreDisconnect)) as RawDelivery | undefined;
      // If the subscription was cancelled meanwhile, leave the in-flight delivery to the next reader.
      if (signal.aborted) break;
      if (delivery) {
        const [token] = delivery;
        if (!this.#delivered.has(token)) {
          this.#delivered.add(token);
          return delivery;
        }
      } else {
        // The store owner's endpoint has ended. Resubscribe with the next owner, unless this tab's endpoint has ended
        // too.
        await rpc.disconnected.promise;
        await this.#subscribe();
      }
    }
    return undefined;
  }

  async cancel(): Promise<void> {
    this.#cancelled.abort(DISCONNECTED);
    this.#free();
    if (this.#current !== undefined)
      await this.#current.rpc.call("unsubscribe", [this.#current.id]).catch(ignoreDisconnect);
  }

  /** Stops tracking a delivery's token. Call it once the acknowledgement has been stored. */
  forgetDelivery(token: string): void {
    this.#delivered.delete(token);
  }
}

function ignoreDisconnect(thrown: unknown): undefined {
  if (thrown !== DISCONNECTED) throw thrown;
}
