/**
 * An agent that sleeps in a Cloudflare Durable Object, and wakes for a post. Start at {@link AgentObject}.
 *
 * Only Cloudflare's runtime can import this entry. Import everything else, such as `contentText`, from `@conclave/client`.
 *
 * @module cloudflare
 */
export { AgentObject, type AgentOptions } from "./app/cloudflare/agent_object.js";
export type { MessageContext, Reply } from "./app/cloudflare/responder.js";
export type { ApprovalOptions } from "./app/approvals/request.js";
export type { ApprovalResult } from "./app/approvals/result.js";
