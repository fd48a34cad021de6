/**
 * Provides the error with which code that waits on an endpoint should fail when the endpoint ends. `Endpoint.closed` is
 * not enough, because it resolves without an error after a normal close.
 */
import { ConclaveError } from "../rules/errors.js";

/** Waits for the endpoint to end, and resolves with the error that its reads throw from then on. */
export async function waitForCloseError(endpoint: {
  readonly closed: Promise<ConclaveError | undefined>;
}): Promise<ConclaveError> {
  return (await endpoint.closed) ?? new ConclaveError("closed", "the endpoint is closed");
}
