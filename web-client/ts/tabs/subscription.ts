/**
 * The tab that runs the engine, the store's *owner*, can close while another tab reads messages. So a tab's subscription to deliveries
 * continues with the next owner, and neither loses nor repeats a delivery.
 */
import { abortable } from "../rules/util/abort.js";
import type { RawDelivery } from "../owner/messages.js";
import type { DeliverySubscription } from "./endpoint_client.js";
import { Ended } from "./call_errors.js";
import { DISCONNECTED, type RpcClient } from "./rpc_client.js";

export class TabSubscription implements DeliverySubscription {
  readonly #connected: () => Promise<RpcClient>;
  readonly #free: () => void;
  /** The priority among the readers of all tabs; see `readers.ts`. Without one, another reader is an error. */
  #rank: number | undefined;
  readonly #cancelled = new AbortController();
  /** The first attempt to subscribe. */
  #begun: Promise<void> | undefined;
  /** The owner that has the subscription, and the subscription's id there. */
  #current: { readonly rpc: RpcClient; readonly id: unknown } | undefined;
  /** The tokens of unacknowledged deliveries, to skip them when a new owner sends them again. */
  readonly #delivered = new Set<string>();

  /** `connected` gives the current connection to an owner, or the next one; `free` is called when the subscription has ended. */
  constructor(connected: () => Promise<RpcClient>, free: () => void, rank?: number) {
    this.#connected = connected;
    this.#free = free;
    this.#rank = rank;
  }

  /** Subscribes at the current owner, unless the endpoint has ended or the subscription is cancelled. */
  async #subscribe(): Promise<void> {
    const wasReading = this.#current !== undefined;
    this.#current = undefined;
    try {
      while (this.#current === undefined) {
        const rpc = await abortable(this.#connected(), this.#cancelled.signal);
        const id = await rpc.call("subscribe", [this.#rank ?? null]).catch(ignoreDisconnect);
        if (id !== undefined) this.#current = { rpc, id };
      }
      // Another reader may reach the next owner first.
      this.#rank ??= 0;
      // `cancel` was called while subscribing.
      if (this.#cancelled.signal.aborted) await this.cancel();
    } catch (thrown) {
      this.#free();
      if (thrown instanceof Ended && thrown.failure !== undefined) throw thrown.errorFor("next", wasReading);
      if (!(thrown instanceof Ended) && !this.#cancelled.signal.aborted) throw thrown;
    }
  }

  async next(): Promise<RawDelivery | undefined> {
    const { signal } = this.#cancelled;
    await (this.#begun ??= this.#subscribe());
    while (!signal.aborted && this.#current !== undefined) {
      const { rpc, id } = this.#current;
      const delivery = (await rpc.call("next", [id]).catch(ignoreDisconnect)) as RawDelivery | undefined;
      // A delivery that was on its way belongs to the next reader.
      if (signal.aborted) break;
      if (delivery) {
        const [token] = delivery;
        if (!this.#delivered.has(token)) {
          this.#delivered.add(token);
          return delivery;
        }
      } else {
        // The owner's endpoint ended. Continue at the next owner, unless this tab's endpoint has ended too.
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

  /** Call this when the acknowledgment of a token is stored. */
  forget(token: string): void {
    this.#delivered.delete(token);
  }
}

function ignoreDisconnect(thrown: unknown): undefined {
  if (thrown !== DISCONNECTED) throw thrown;
}
