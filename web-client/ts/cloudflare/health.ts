/**
 * The backend's health check cannot see an agent's object. After a restore the backend may serve, while the agent cannot open or nobody
 * can find it. This file checks the agent, for the operator's commands.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { ConclaveError, type ErrorCode } from "../rules/errors.js";

const LOOKUP_LIMIT = {
  ms: 10_000,
  late: () => new ConclaveError("network-unavailable", "the Registry has not answered in time", { retryable: true }),
};

/** Why an agent does not work. */
export interface Problem {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * A restored Registry lacks every agent that has registered since the backup. Such an agent still opens and posts, so only a lookup shows it.
 *
 * @throws `unknown-agent`, or the errors of a lookup.
 */
export async function requireListed({ address, clock, userRegistry }: Endpoint): Promise<void> {
  if (await clock.withDeadline(LOOKUP_LIMIT, undefined, (signal) => userRegistry.hasOwnCard(signal))) return;
  throw new ConclaveError(
    "unknown-agent",
    `the Registry does not list the key of ${address}, so new devices cannot reach it. Its name is suspended, or it has ` +
      "registered after the backup was made. It needs a successor that has this name in `formerly` too",
  );
}

/** The text of any other error may be the app's, so only the log has it. */
export const problemOf = (thrown: unknown): Problem =>
  thrown instanceof ConclaveError
    ? { code: thrown.code, message: thrown.message }
    : { code: "unknown", message: "the agent does not open, and the Worker's log says why" };
