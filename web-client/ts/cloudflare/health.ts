/**
 * Checks the agent's health for the operator's commands. The backend's own health check cannot see an agent's Durable
 * Object: after a restore, the backend may be healthy while the agent fails to open or cannot be found.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { ConclaveError, type ErrorCode } from "../rules/errors.js";

const LOOKUP_LIMIT = {
  ms: 10_000,
  late: () => new ConclaveError("network-unavailable", "the Registry lookup timed out", { retryable: true }),
};

/** A reason why an agent is not working. */
export interface HealthProblem {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * Checks that the Registry lists the agent's key. A restored Registry is missing every agent that registered after the
 * backup. Such an agent can still open and post, so only a lookup reveals the problem.
 *
 * @throws `unknown-agent`, or any error from the lookup.
 */
export async function requireKeyInRegistry(endpoint: Endpoint): Promise<void> {
  const { clock, userRegistry } = internalsOf(endpoint);
  if (await clock.withDeadline(LOOKUP_LIMIT, undefined, (signal) => userRegistry.hasOwnCard(signal))) return;
  throw new ConclaveError(
    "unknown-agent",
    `the Registry does not list the key of ${endpoint.address}, so new devices cannot reach it. Either its name is suspended, or the ` +
      "Registry was restored from a backup made before it registered. Deploy a successor and add this name to `previousNames`",
  );
}

/**
 * Converts a thrown value to a `HealthProblem`. Only a `ConclaveError`'s message is exposed; any other may come from
 * the app, so it appears only in the log.
 */
export const toHealthProblem = (thrown: unknown): HealthProblem =>
  thrown instanceof ConclaveError
    ? { code: thrown.code, message: thrown.message }
    : { code: "unknown", message: "the agent failed to open: see the Worker's log" };
