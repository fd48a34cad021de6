/**
 * Hides changes of store owner (the one tab that runs the engine) from an app's calls and watchers. The owner can
 * change at any time, so this holds calls and watchers while there is none, and hands them to each new one.
 *
 * Resending a call is safe: posts carry their own id, acknowledgements are idempotent, and the subscription skips
 * duplicate deliveries.
 */
import type { RoleEvent } from "../rules/events.js";
import type { Level } from "../rules/log/logger.js";
import { Deferred } from "../rules/util/deferred.js";
import type { EventWatcher } from "../owner/raw_events.js";
import type { EndpointEndReason } from "./call_errors.js";
import { CallQueue } from "./call_queue.js";
import type { TabMessage } from "./protocol.js";
import type { RpcClient } from "./rpc_client.js";

type TabRole = RoleEvent["role"];

interface WatcherRegistration {
  readonly logLevels: readonly Level[];
  /** Cancels the watch on the store owner that it was last registered with. */
  stop: (() => void) | undefined;
}

export class StoreOwnerLink {
  #current: { readonly rpc: RpcClient; readonly role: TabRole } | undefined;
  #connected = new Deferred<RpcClient>();
  #wasEverConnected = false;
  readonly #calls = new CallQueue();
  readonly #watches = new Map<EventWatcher, WatcherRegistration>();

  /**
   * Resolves with the current connection to the store owner, or with the next one if there is none. Rejects with
   * {@link EndpointEndReason} after {@link end}.
   */
  get connected(): Promise<RpcClient> {
    return this.#connected.promise;
  }

  get wasEverConnected(): boolean {
    return this.#wasEverConnected;
  }

  call(operation: string, args: readonly unknown[], signal: AbortSignal | undefined): Promise<unknown> {
    return this.#calls.call(operation, args, signal);
  }

  /** Reports this tab's role and the store owner's events to `watcher`. Returns a function that stops watching. */
  watch(watcher: EventWatcher, logLevels: readonly Level[]): () => void {
    watcher([{ kind: "role", role: this.#current?.role ?? "waiting" }]);
    this.#watches.set(watcher, { logLevels, stop: this.#current?.rpc.watch(watcher, logLevels) });
    return () => {
      this.#watches.get(watcher)?.stop?.();
      this.#watches.delete(watcher);
    };
  }

  /** Handles a message from the current store owner. */
  receive(message: TabMessage): void {
    this.#current?.rpc.receive(message);
  }

  connect(rpc: RpcClient, role: Exclude<TabRole, "waiting">): void {
    this.disconnect();
    this.#current = { rpc, role };
    this.#wasEverConnected = true;
    this.#connected.resolve(rpc);
    this.#reportRole(role);
    for (const [watcher, watch] of this.#watches) watch.stop = rpc.watch(watcher, watch.logLevels);
    this.#calls.connect(rpc);
  }

  disconnect(): void {
    if (this.#current === undefined) return;
    const { rpc } = this.#current;
    this.#current = undefined;
    this.#connected = new Deferred<RpcClient>();
    this.#calls.disconnect();
    rpc.disconnect();
    this.#reportRole("waiting");
  }

  /**
   * Rejects calls until the next {@link connect}, and notifies the watchers that storage is full. The tab must already
   * be disconnected.
   */
  pause(full: EndpointEndReason, delayMs: number): void {
    this.#calls.end(full);
    const since = Date.now();
    const times = { since, nextAttemptAt: since + delayMs };
    const detail = String(full.failure?.message);
    for (const watcher of this.#watches.keys())
      watcher([{ kind: "connection", state: "offline", detail, ...times, reason: "storage-full" }]);
  }

  /** Disconnects, and rejects all pending and future calls. */
  end(endReason: EndpointEndReason): void {
    this.disconnect();
    this.#connected.reject(endReason);
    this.#calls.end(endReason);
  }

  #reportRole(role: TabRole): void {
    for (const watcher of this.#watches.keys()) watcher([{ kind: "role", role }]);
  }
}
