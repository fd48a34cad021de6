/**
 * An agent that sleeps in a Cloudflare Durable Object, and wakes for a post. Start at {@link AgentObject}.
 * With {@link routeApprovals}, programs in any language ask for approvals through such an agent.
 *
 * Only Cloudflare's runtime can import this entry. Import everything else, such as `contentText`, from `@conclave/client`.
 *
 * @module cloudflare
 */
export { AgentObject, type AgentOptions } from "./app/cloudflare/agent_object.js";
export type { ApprovalCallback } from "./app/cloudflare/callbacks.js";
export type { ReceiptsOptions } from "./app/cloudflare/history_route.js";
export { agentWithSecret, type Caller, routeApprovals, type RouteApprovalsOptions } from "./app/cloudflare/route.js";
export type { Reply } from "./app/serve/reply.js";
export type { MessageContext } from "./app/serve/types.js";
export type { ApprovalOptions } from "./app/approvals/terms.js";
export type { ApprovalResult, AskedApproval } from "./app/approvals/result.js";
