/**
 * Only one of a store's tabs, the *owner*, runs the engine. It can change at any time, and an app's calls and watchers must not notice.
 * This keeps them while there is no owner, and passes them to each new one.
 *
 * Sending a call again is safe: posts carry their id, acknowledgments are idempotent, and the subscription skips repeated deliveries.
 */
import type { RoleEvent } from "../rules/events.js";
import type { Level } from "../rules/log/logger.js";
import { Deferred } from "../rules/util/deferred.js";
import type { Watcher } from "../owner/messages.js";
import type { Ended } from "./call_errors.js";
import { CallQueue } from "./call_queue.js";
import type { TabMessage } from "./protocol.js";
import type { RpcClient } from "./rpc_client.js";

type Role = RoleEvent["role"];

interface Watch {
  readonly logLevels: readonly Level[];
  /** Ends the watch at the owner that last had it. */
  stop: (() => void) | undefined;
}

export class OwnerLink {
  #current: { readonly rpc: RpcClient; readonly role: Role } | undefined;
  #connected = new Deferred<RpcClient>();
  #wasEverConnected = false;
  readonly #calls = new CallQueue();
  readonly #watches = new Map<Watcher, Watch>();

  /** The current connection, or else the next one. Rejects with {@link Ended} after {@link end}. */
  get connected(): Promise<RpcClient> {
    return this.#connected.promise;
  }

  get wasEverConnected(): boolean {
    return this.#wasEverConnected;
  }

  call(operation: string, args: readonly unknown[], signal: AbortSignal | undefined): Promise<unknown> {
    return this.#calls.call(operation, args, signal);
  }

  /** Reports this tab's role and the owner's events. Returns a function that stops watching. */
  watch(watcher: Watcher, logLevels: readonly Level[]): () => void {
    watcher([{ kind: "role", role: this.#current?.role ?? "waiting" }]);
    this.#watches.set(watcher, { logLevels, stop: this.#current?.rpc.watch(watcher, logLevels) });
    return () => {
      this.#watches.get(watcher)?.stop?.();
      this.#watches.delete(watcher);
    };
  }

  /** Handles a message from the current owner. */
  receive(message: TabMessage): void {
    this.#current?.rpc.receive(message);
  }

  connect(rpc: RpcClient, role: Exclude<Role, "waiting">): void {
    this.disconnect();
    this.#current = { rpc, role };
    this.#wasEverConnected = true;
    this.#connected.resolve(rpc);
    this.#report(role);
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
    this.#report("waiting");
  }

  /** Fails the calls until the next {@link connect}, and tells the watchers why. The tab must be disconnected already. */
  pause(full: Ended, delayMs: number): void {
    this.#calls.end(full);
    const since = Date.now();
    const times = { since, nextAttemptAt: since + delayMs };
    const detail = String(full.failure?.message);
    for (const watcher of this.#watches.keys())
      watcher([{ kind: "connection", state: "offline", detail, ...times, isStorageFull: true }]);
  }

  /** Fails every unanswered and every later call. */
  end(ended: Ended): void {
    this.disconnect();
    this.#connected.reject(ended);
    this.#calls.end(ended);
  }

  #report(role: Role): void {
    for (const watcher of this.#watches.keys()) watcher([{ kind: "role", role }]);
  }
}
