/**
 * An agent in a Cloudflare Durable Object that asks for approvals, and sleeps until they end. Start at {@link ApprovalAgent}.
 * With {@link routeApprovals}, programs in any language ask through such an agent.
 *
 * Only Cloudflare's runtime can import this entry.
 *
 * @module approvals/cloudflare
 */
export type { ApprovalResult, AskedApproval } from "./asking/result.js";
export type { ApprovalOptions } from "./asking/terms.js";
export type { ApprovalCallback } from "./http/callbacks.js";
export type { ReceiptsOptions } from "./http/history_route.js";
export { routeApprovals, type RouteApprovalsOptions } from "./http/route.js";
export { ApprovalAgent } from "./object/approval_agent.js";
export type { Caller } from "@conclave/client/cloudflare";
