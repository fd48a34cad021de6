/**
 * Hides changes of store owner (the one tab that runs the engine) from an app's calls and watchers. The owner can
 * change at any time, so this holds calls and watchers while there is none, and hands them to each new one.
 *
 * Resending a call is safe: posts carry their own id, acknowledgements are idempotent, and the subscription skips
 * duplicate deliveries.
 */
import type { ConnectionEvent, RoleEvent } from "../rules/events.js";
import { Deferred } from "../rules/util/deferred.js";
import type { EndpointEndReason } from "./call_errors.js";
import { CallQueue } from "./call_queue.js";
import type { TabMessage } from "./protocol.js";
import type { RpcClient, Watcher } from "./rpc_client.js";

type TabRole = RoleEvent["role"];

export class StoreOwnerLink {
  #current: { readonly rpc: RpcClient; readonly role: TabRole } | undefined;
  #connected = new Deferred<RpcClient>();
  #wasEverConnected = false;
  readonly #calls = new CallQueue();
  readonly #watchers = new Set<Watcher>();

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

  /**
   * Runs a watch with each store owner, until the returned function is called. A watch of events also gets the role.
   */
  watch(watcher: Watcher): () => void {
    this.#report({ kind: "role", role: this.#current?.role ?? "waiting" }, [watcher]);
    this.#watchers.add(watcher);
    this.#current?.rpc.watch(watcher);
    return () => {
      this.#watchers.delete(watcher);
      this.#current?.rpc.unwatch(watcher);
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
    this.#report({ kind: "role", role });
    for (const watcher of [...this.#watchers]) rpc.watch(watcher);
    this.#calls.connect(rpc);
  }

  disconnect(): void {
    if (this.#current === undefined) return;
    const { rpc } = this.#current;
    this.#current = undefined;
    this.#connected = new Deferred<RpcClient>();
    this.#calls.disconnect();
    rpc.disconnect();
    this.#report({ kind: "role", role: "waiting" });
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
    this.#report({ kind: "connection", state: "offline", detail, ...times, reason: "storage-full" });
  }

  /** Disconnects, and rejects all pending and future calls. */
  end(endReason: EndpointEndReason): void {
    this.disconnect();
    this.#connected.reject(endReason);
    this.#calls.end(endReason);
  }

  /** Reports an event that concerns this tab alone. */
  #report(event: RoleEvent | ConnectionEvent, watchers: Iterable<Watcher> = this.#watchers): void {
    for (const { operation, onReport } of watchers) if (operation === "watch") onReport([event] as never);
  }
}
