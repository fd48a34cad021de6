/**
 * An agent that sleeps in a Cloudflare Durable Object, and wakes for a post. Start at {@link AgentObject}.
 *
 * Only Cloudflare's runtime can import this entry. Import everything else, such as `contentText`, from `@conclave/client`.
 *
 * @module cloudflare
 */
export { AgentObject } from "./agent_object.js";
