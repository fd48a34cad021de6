/**
 * Runs an agent in a Cloudflare Durable Object, where it sleeps until a post arrives. Start at {@link AgentObject}.
 * {@link Approvals} lets it act with a user's provable approval.
 * {@link routeOperator} lets `conclave operate` check the agent's health and erase a user's data from it.
 *
 * This entry point can only be imported in Cloudflare's runtime. Import everything else, such as `contentText`, from
 * `@conclave/client`.
 *
 * @module cloudflare
 */
export { AgentObject, type AgentOptions } from "./cloudflare/agent_object.js";
export { Approvals, type ApprovalsOptions } from "./cloudflare/approvals/approvals.js";
export {
  type Action,
  type ActionContext,
  ActionFailure,
  type SchemaResult,
  type TermsSchema,
} from "./cloudflare/approvals/rules/actions.js";
export type { ApprovalWording, TermIssue } from "./cloudflare/approvals/rules/wording.js";
export {
  authenticateWithSecret,
  type Caller,
  routeOperator,
  type RouteOperatorOptions,
} from "./cloudflare/operator_route.js";
export { withPlacement } from "./cloudflare/placement.js";
export type {
  ConversationRecord,
  MissingFile,
  RecordContext,
  RecordedFile,
  RecordedFileDescription,
  RecordedPost,
} from "./cloudflare/record_types.js";
export type { TimerContext } from "./cloudflare/timer_context.js";
export type { Reply } from "./agents/reply.js";
export type { MessageContext } from "./agents/types.js";
