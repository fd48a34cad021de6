/** Code that waits on an endpoint must stop with an error when the endpoint ends. `Endpoint.closed` has none after a normal close. */
import { ConclaveError } from "../rules/errors.js";

/** Resolves, when the endpoint has ended, with the error that its reads throw from then on. */
export async function closingOf(endpoint: {
  readonly closed: Promise<ConclaveError | undefined>;
}): Promise<ConclaveError> {
  return (await endpoint.closed) ?? new ConclaveError("closed", "the endpoint is closed");
}
