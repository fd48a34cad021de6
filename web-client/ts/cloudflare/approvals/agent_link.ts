/**
 * Connects an `Approvals` to the `AgentObject` that owns it. The connection is not a method of the agent, because a
 * Durable Object exposes its methods over RPC, and `AgentObject` does not import `Approvals`, so that an agent without
 * approvals does not bundle them.
 */
import type { Endpoint } from "../../endpoint/endpoint.js";
import type { ObjectStorage } from "../../hosts/durable_object/storage.js";
import type { LogFields } from "../../rules/log/line.js";
import type { ApprovalParts } from "./order_attempt.js";
import type { OrderQueue } from "./order_queue.js";

export interface AgentLink {
  readonly storage: ObjectStorage;
  withEndpoint<T>(action: (endpoint: Endpoint) => Promise<T>): Promise<T>;
  onError(error: unknown, ids?: LogFields): void;
  /** Set by the constructor of `Approvals`. */
  approvals?: ApprovalParts & { readonly queue: OrderQueue };
}

/** The link of each `AgentObject`, which its constructor adds. */
export const agentLinks = /* @__PURE__ */ new WeakMap<object, AgentLink>();
