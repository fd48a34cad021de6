/** Runs the requests of all tabs in the tab that owns the store. The owner's own requests take the same path. */
import { ListenError, toCore } from "../errors.js";
import type { LocalEndpoint } from "../owner/local_endpoint.js";
import { whenAborted } from "../util/abort.js";
import { IN_FLIGHT_MAX, type Post, type TabMessage } from "./protocol.js";
import { tooManyRequests } from "./request_errors.js";

/** The server's end of the connection to one tab. */
export interface RpcSession {
  receive(message: TabMessage): void;
  /** Aborts the tab's requests and frees its subscription. */
  close(): void;
}

export class RpcServer {
  readonly #endpoint: LocalEndpoint;
  readonly #epoch: string;
  /** Resolves once every tab that has already died has been detected. */
  readonly #flushLocks: () => Promise<unknown>;

  constructor(endpoint: LocalEndpoint, epoch: string, flushLocks: () => Promise<unknown>) {
    this.#endpoint = endpoint;
    this.#epoch = epoch;
    this.#flushLocks = flushLocks;
  }

  /** Starts a session with a tab. `post` sends to that tab. */
  accept(post: Post): RpcSession {
    const open = new Map<number, AbortController>();
    let isClosed = false;
    let subscription: unknown;
    const epoch = this.#epoch;
    // A tab keeps only its latest subscription, so one that it cancelled while subscribing cannot block the next.
    const resubscribe = async (): Promise<unknown> => {
      if (subscription !== undefined) this.#unsubscribe(subscription);
      subscription = undefined;
      return (subscription = await this.#subscribe());
    };
    let subscribing: Promise<unknown> | undefined;
    const reply: Post = (message) => {
      if (!isClosed) post(message);
    };
    const run = async ({ number, operation, args }: TabMessage & { kind: "request" }): Promise<void> => {
      if (isClosed || open.has(number)) return;
      // An aborted request still counts until it has finished here.
      if (open.size >= IN_FLIGHT_MAX)
        return reply({ kind: "failure", epoch, number, failure: toCore(tooManyRequests(operation)) });
      const controller = new AbortController();
      const { signal } = controller;
      open.set(number, controller);
      try {
        if (operation === "watch") {
          const stop = this.#endpoint.watch((events) => reply({ kind: "events", epoch, number, events }));
          await whenAborted(signal);
          stop();
        } else if (operation === "subscribe") {
          const mine = (subscribing = subscribing?.then(resubscribe, resubscribe) ?? resubscribe());
          const result = await mine.finally(() => {
            if (subscribing === mine) subscribing = undefined;
          });
          if (isClosed) this.#unsubscribe(result);
          reply({ kind: "response", epoch, number, result });
        } else {
          const result = await this.#endpoint.request(operation, args, signal);
          reply({ kind: "response", epoch, number, result });
        }
      } catch (thrown) {
        reply({ kind: "failure", epoch, number, failure: toCore(thrown) });
      } finally {
        open.delete(number);
      }
    };
    return {
      receive: (message) => {
        if (message.kind === "abort") open.get(message.number)?.abort();
        else if (message.kind === "request") void run(message);
      },
      close: () => {
        isClosed = true;
        for (const controller of open.values()) controller.abort();
        if (subscription !== undefined) this.#unsubscribe(subscription);
      },
    };
  }

  async #subscribe(): Promise<unknown> {
    try {
      return await this.#endpoint.request("subscribe", []);
    } catch (thrown) {
      if (!(thrown instanceof ListenError)) throw thrown;
      // The subscriber may be a tab that died just now.
      await this.#flushLocks();
      return this.#endpoint.request("subscribe", []);
    }
  }

  #unsubscribe(subscription: unknown): void {
    // An endpoint that ended has no subscription either.
    this.#endpoint.request("unsubscribe", [subscription]).catch(() => undefined);
  }
}
