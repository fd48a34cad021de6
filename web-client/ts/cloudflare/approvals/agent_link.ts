/**
 * Connects an `Approvals` to the `AgentObject` that owns it. The connection is not a method of the agent, because a
 * Durable Object exposes its methods over RPC, and `AgentObject` does not import `Approvals`, so that an agent without
 * approvals does not bundle them.
 */
import type { Endpoint } from "../../endpoint/endpoint.js";
import type { ObjectStorage } from "../../hosts/durable_object/storage.js";
import type { LogFields } from "../../rules/log/line.js";
import type { UserAddress } from "../../rules/types.js";
import type { TimerContext } from "../timer_context.js";
import type { BackupPage, OrderRow } from "./rules/order_backup.js";

/** What the agent provides to its approvals. */
export interface AgentLink {
  readonly storage: ObjectStorage;
  /** @throws `invalid-options` if the agent already has approvals. */
  attach(approvals: AttachedApprovals): void;
  setTimer(name: string, at: number): Promise<void>;
  deleteTimer(name: string): void;
  withEndpoint<T>(action: (endpoint: Endpoint) => Promise<T>): Promise<T>;
  /** See `AwakeAgent.runTask`. It does nothing while the agent is asleep. */
  runTask(task: (endpoint: Endpoint, closing: AbortSignal) => Promise<void>, ids: LogFields): Promise<void>;
  onError(error: unknown, ids: LogFields): void;
}

/** What the agent needs from its approvals. */
export interface AttachedApprovals {
  /** Returns whether a timer belongs to an order, rather than to the app. */
  ownsTimer(name: string): boolean;
  onTimer(name: string, context: TimerContext): Promise<void>;
  /** Deletes a user's open proposals, orders and receipts. Returns the ids of the orders that were running. */
  erase(user: UserAddress): string[];
  /** Returns the page of a backup that follows the order with the id `after`. */
  readOrders(after: string): BackupPage;
  /** Adds those of a backup's orders that the store lacks, and returns their number. */
  restoreOrders(rows: readonly OrderRow[]): number;
}

/** The link of each `AgentObject`, which its constructor adds. */
export const agentLinks = /* @__PURE__ */ new WeakMap<object, AgentLink>();
