/**
 * The state that a tab has only while it is the store owner: the endpoint, and a session for each attached tab. The tab
 * that holds the store's lock runs the endpoint for all tabs, and must release all of this when it stops.
 */
import type { ConclaveError } from "../rules/errors.js";
import { Deferred } from "../rules/util/deferred.js";
import { type PeerConnector, TABS_MAX } from "../hosts/host.js";
import type { StoreServices } from "../services/store_services.js";
import { EventBatcher } from "./event_batcher.js";
import { parseTabMessage, withVersion } from "./protocol.js";
import { RpcClient } from "./rpc_client.js";
import { RpcServer } from "./rpc_server.js";
import { encodeAgentField, type SharingOptions, TOO_MANY_TABS } from "./welcome_message.js";

export class StoreOwnership {
  readonly #endpoint: StoreServices;
  /** A random id for this term as store owner. Messages with a different epoch were meant for an earlier owner. */
  readonly #epoch: string;
  readonly #peers: PeerConnector;
  readonly #sharing: SharingOptions;
  readonly #server: RpcServer;
  /** Maps each attached tab to a function that closes its session. */
  readonly #sessions = new Map<string, () => void>();
  readonly #failedToClose = new Deferred<never>();

  constructor(endpoint: StoreServices, epoch: string, peers: PeerConnector, sharing: SharingOptions) {
    this.#endpoint = endpoint;
    this.#epoch = epoch;
    this.#peers = peers;
    this.#sharing = sharing;
    this.#server = new RpcServer(endpoint, epoch, () => peers.waitForDeadTabDetection());
  }

  /** Starts an in-memory session for the owning tab's own calls, and returns its client. */
  startLocalSession(): RpcClient {
    const session = this.#server.accept((message) => rpc.receive(message));
    const rpc = new RpcClient(this.#epoch, session.receive);
    return rpc;
  }

  /** Starts a session for a tab that sent `hello`, replacing any existing session with that tab. */
  startTabSession(tab: string): void {
    this.#sessions.get(tab)?.();
    const epoch = this.#epoch;
    const { name } = this.#endpoint;
    const channel = this.#peers.channel(tab, (data) => {
      const message = parseTabMessage(data);
      if (typeof message !== "object" || !("epoch" in message) || message.epoch !== epoch) return;
      if (message.kind === "bye") closeSession();
      else session.receive(message);
    });
    if (this.#sessions.size >= TABS_MAX) {
      channel.postMessage(withVersion({ kind: "welcome", epoch, agent: TOO_MANY_TABS, name }));
      return channel.close();
    }
    const batcher = new EventBatcher(
      (message) => channel.postMessage(withVersion(message)),
      () => this.#endpoint.whenViewsAreCurrent(),
    );
    const session = this.#server.accept((message) => batcher.send(message));
    const gone = new AbortController();
    const closeSession = (): void => {
      this.#sessions.delete(tab);
      gone.abort();
      session.close();
      batcher.flush();
      channel.close();
    };
    this.#sessions.set(tab, closeSession);
    this.#peers.onTabLeft(tab, gone.signal, closeSession);
    channel.postMessage(withVersion({ kind: "welcome", epoch, agent: encodeAgentField(this.#sharing), name }));
  }

  /**
   * Closes the sessions of the other tabs. The owning tab's own session stays open to receive the endpoint's final
   * responses.
   */
  closeSessions(): void {
    for (const closeSession of [...this.#sessions.values()]) closeSession();
  }

  async closeEndpoint(): Promise<void> {
    try {
      await this.#endpoint.close();
    } catch (thrown) {
      this.#failedToClose.reject(thrown);
      throw thrown;
    }
  }

  /**
   * Waits for the endpoint to close, calls `onClosed`, and resolves with the endpoint's failure, if any. Rejects if
   * {@link closeEndpoint} fails, so that the tab still releases the lock.
   */
  waitForClose(onClosed: () => void): Promise<ConclaveError | undefined> {
    const callsSettled = this.#endpoint.closed.then(async (failure) => {
      onClosed();
      // Wait for the endpoint's final responses, because only they show whether a pending post was recorded.
      await this.#endpoint.waitForPendingCalls();
      return failure;
    });
    return Promise.race([callsSettled, this.#failedToClose.promise]);
  }
}
