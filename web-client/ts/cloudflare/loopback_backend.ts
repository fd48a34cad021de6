/**
 * Connects an agent to a backend in the same Worker through a loopback binding, so that it needs no URL, credential or
 * public webhook. `apps/cli/worker/local_agent_webhooks.js` receives the agent's calls and delivers the webhooks.
 */
import { invalidOptionsError } from "../rules/errors.js";

/**
 * A placeholder origin that is never contacted. It identifies the backend in the store, and marks the webhook for
 * delivery through a binding.
 */
const ORIGIN = "https://conclave.invalid";
const AGENT_NAME_HEADER = "conclave-own-agent";

/** The parts of a Durable Object's `ctx` needed to connect it to its own Worker. */
interface DurableObjectContext {
  readonly id: { toString(): string };
  readonly exports?: object;
}

interface WorkerExports {
  readonly ConclaveEntrypoint?: { fetch(url: string, init: RequestInit): Promise<Response> };
}

/**
 * Returns the options that let the agent `name` call the backend in its own Worker and receive its webhooks.
 *
 * @throws ConclaveError `invalid-options` if the Worker does not export the entrypoint.
 */
export function loopbackBackendOptions({ id, exports }: DurableObjectContext, name: string) {
  const entrypoint = (exports as WorkerExports | undefined)?.ConclaveEntrypoint;
  if (entrypoint === undefined) {
    const advice = 'export `ConclaveEntrypoint` from "conclave/worker", or return `url` and `webhook` from `options`';
    throw invalidOptionsError(`this Worker has no backend for its agents: ${advice}`);
  }
  return {
    name,
    url: ORIGIN,
    headers: { [AGENT_NAME_HEADER]: name },
    fetch: (url: string, init: RequestInit) => entrypoint.fetch(url, init),
    webhook: `${ORIGIN}/${id.toString()}`,
  };
}
