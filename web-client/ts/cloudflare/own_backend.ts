/**
 * An agent whose backend is in the same Worker should need no address, credential or public webhook. This file connects the two through
 * a loopback binding. `apps/cli/worker/own_agents.js` receives these calls, and sends the webhooks back.
 */
import { invalidOptions } from "../rules/errors.js";

/** Nothing is sent to this address. It only names the backend in the store, and marks the webhook as one for a binding. */
const ORIGIN = "https://conclave.invalid";
const AGENT_NAME_HEADER = "conclave-own-agent";

/** The parts of an object's state that lead to its Worker. */
interface ObjectContext {
  readonly id: { toString(): string };
  readonly exports?: object;
}

interface Exports {
  readonly ConclaveEntrypoint?: { fetch(url: string, init: RequestInit): Promise<Response> };
}

/**
 * Returns the options with which the agent `name` calls that backend and is woken by it.
 *
 * @throws ConclaveError `invalid-options` if the Worker does not export the entrypoint.
 */
export function ownBackend({ id, exports }: ObjectContext, name: string) {
  const entrypoint = (exports as Exports | undefined)?.ConclaveEntrypoint;
  if (entrypoint === undefined) {
    const advice = 'export `ConclaveEntrypoint` from "conclave/worker", or return `url` and `webhook` from `options`';
    throw invalidOptions(`this Worker has no backend for its agents: ${advice}`);
  }
  return {
    name,
    url: ORIGIN,
    headers: { [AGENT_NAME_HEADER]: name },
    fetch: (url: string, init: RequestInit) => entrypoint.fetch(url, init),
    webhook: `${ORIGIN}/${id.toString()}`,
  };
}
