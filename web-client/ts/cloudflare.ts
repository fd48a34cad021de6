/**
 * An agent that sleeps in a Cloudflare Durable Object, and wakes for a post. Start at {@link AgentObject}.
 * With {@link routeOperator}, `conclave operate` checks such an agent, and erases a user from it.
 *
 * Only Cloudflare's runtime can import this entry. Import everything else, such as `contentText`, from `@conclave/client`.
 *
 * @module cloudflare
 */
export { AgentObject, type AgentOptions } from "./cloudflare/agent_object.js";
export {
  agentWithSecret,
  type Caller,
  routeOperator,
  type RouteOperatorOptions,
} from "./cloudflare/operator_route.js";
export type { TimerContext } from "./cloudflare/timer_call.js";
export type { Reply } from "./agents/reply.js";
export type { MessageContext } from "./agents/types.js";
