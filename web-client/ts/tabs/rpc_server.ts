/**
 * Executes every tab's calls in the store owner, the one tab that runs the engine. The owning tab's own calls take the
 * same path. `rpc_client.ts` is the other side.
 */
import { serializeError } from "../wasm/core_errors.js";
import type { StoreServices } from "../services/store_services.js";
import { OWNER_ENDED } from "../owner/raw_events.js";
import { whenAborted } from "../rules/util/abort.js";
import { IN_FLIGHT_MAX, type SendMessage, type TabMessage } from "./protocol.js";
import { type DeliveryReader, DeliveryReaders } from "./delivery_reader_selection.js";
import { alreadyListeningError, tooManyCallsError } from "./call_errors.js";

/** The server's end of the connection to one tab. */
export interface RpcSession {
  receive(message: TabMessage): void;
  /** Aborts the tab's calls and releases its subscription. */
  close(): void;
}

export class RpcServer {
  readonly #endpoint: StoreServices;
  /**
   * A random id for this tab's term as store owner. Every response carries it, so that tabs can drop responses from an
   * earlier owner.
   */
  readonly #epoch: string;
  readonly #readers: DeliveryReaders;
  /** Resolves once any tab that died before the call has been detected as dead. */
  readonly #flushLocks: () => Promise<unknown>;

  constructor(endpoint: StoreServices, epoch: string, flushLocks: () => Promise<unknown>) {
    this.#endpoint = endpoint;
    this.#epoch = epoch;
    this.#readers = new DeliveryReaders(endpoint);
    this.#flushLocks = flushLocks;
  }

  /** Starts a session with a tab. `post` sends to that tab. */
  accept(post: SendMessage): RpcSession {
    const open = new Map<number, AbortController>();
    let isClosed = false;
    let watches = 0;
    let reports = 0;
    const epoch = this.#epoch;
    // Keep only the tab's latest subscription, so that one cancelled while still subscribing cannot block the next.
    let subscription: (DeliveryReader & { readonly id: number }) | undefined;
    const unsubscribe = (): void => {
      if (subscription !== undefined) this.#readers.leave(subscription);
      subscription = undefined;
    };
    /**
     * Registers the tab as a message reader. Among several readers, the highest rank gets the messages. Without a rank,
     * the request is exclusive and fails if there is another reader.
     */
    const subscribe = async (id: number, rank: unknown): Promise<number> => {
      unsubscribe();
      const hasRank = Number.isFinite(rank);
      const mine = (subscription = { id, rank: hasRank ? Number(rank) : 0 });
      // The existing reader may belong to a tab that has just died, so detect dead tabs before rejecting.
      if (!hasRank && !this.#readers.isEmpty) await this.#flushLocks();
      if (!hasRank && !this.#readers.isEmpty) throw alreadyListeningError();
      if (subscription === mine) this.#readers.join(mine);
      return id;
    };
    const perform = (number: number, operation: string, args: readonly unknown[], signal: AbortSignal): unknown => {
      const named = subscription?.id === args[0] ? subscription : undefined;
      if (operation === "subscribe") return subscribe(number, args[0]);
      if (operation === "next") return named && this.#readers.next(named);
      if (operation === "unsubscribe") return named && unsubscribe();
      return this.#endpoint.call(operation, args, signal);
    };
    const run = async ({ number, operation, args }: TabMessage & { kind: "call" }): Promise<void> => {
      if (isClosed || open.has(number)) return;
      const isWatch = operation === "watch" || operation === "watchView";
      // An aborted call still counts towards the limit until it has finished here.
      if (!isWatch && open.size - watches >= IN_FLIGHT_MAX)
        return post({ kind: "failure", epoch, number, failure: serializeError(tooManyCallsError(operation)) });
      const controller = new AbortController();
      const { signal } = controller;
      open.set(number, controller);
      watches += Number(isWatch);
      // A tab forgets a call when it aborts it, so there is no point in responding.
      const respond = (message: TabMessage): void => {
        if (!signal.aborted) post(message);
      };
      try {
        if (isWatch) {
          const stop = this.#endpoint[operation]((report: unknown) => {
            if (!signal.aborted) post({ kind: "events", epoch, offset: reports++, events: [[number, report]] });
          }, args);
          await whenAborted(signal);
          stop();
        } else {
          const result = await perform(number, operation, args, signal);
          if (result !== OWNER_ENDED) respond({ kind: "response", epoch, number, result });
        }
      } catch (thrown) {
        respond({ kind: "failure", epoch, number, failure: serializeError(thrown) });
      } finally {
        open.delete(number);
        watches -= Number(isWatch);
      }
    };
    return {
      receive: (message) => {
        if (message.kind === "abort") open.get(message.number)?.abort();
        else if (message.kind === "call") void run(message);
      },
      close: () => {
        isClosed = true;
        for (const controller of open.values()) controller.abort();
        unsubscribe();
      },
    };
  }
}
