/**
 * An agent in a Cloudflare Durable Object that asks for approvals, and sleeps until they end. Start at {@link ApprovalAgent}.
 * With {@link routeApprovals}, programs in any language ask through such an agent.
 *
 * Only Cloudflare's runtime can import this entry.
 *
 * @module approvals/cloudflare
 */
export {
  ApprovalAgent,
  type ApprovalCallback,
  type ApprovalOptions,
  type ApprovalResult,
  type AskedApproval,
  type Caller,
  type ReceiptsOptions,
  routeApprovals,
  type RouteApprovalsOptions,
} from "@conclave/client/cloudflare";
