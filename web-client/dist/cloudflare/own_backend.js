/** The way to a backend in the agent's own Worker. The other half is `apps/cli/worker/own_agents.js`. */
import { OpenError } from "../errors.js";
/** Nothing is sent to this address. It only names the backend in the store, and marks the webhook as one for a binding. */
const ORIGIN = "https://conclave.invalid";
const AGENT_NAME_HEADER = "conclave-own-agent";
/**
 * Returns the options with which the agent `name` calls that backend and is woken by it.
 *
 * @throws OpenError `invalid-options` if the Worker does not export the entrypoint.
 */
export function ownBackend({ id, exports }, name) {
  const entrypoint = exports?.ConclaveEntrypoint;
  if (entrypoint === undefined) {
    const advice = 'export `ConclaveEntrypoint` from "conclave/worker", or return `url` and `webhook` from `options`';
    throw new OpenError("invalid-options", `this Worker has no backend for its agents: ${advice}`);
  }
  return {
    name,
    url: ORIGIN,
    headers: { [AGENT_NAME_HEADER]: name },
    fetch: (url, init) => entrypoint.fetch(url, init),
    webhook: `${ORIGIN}/${id.toString()}`,
  };
}
