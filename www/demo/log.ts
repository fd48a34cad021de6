/** Logs the failures that the page does not show. */
import { ConclaveError } from "@conclave/client";

/** A handler for `catch`. Closing an endpoint rejects the calls that are under way, which is no failure. */
export function warnUnlessClosed(error: unknown): void {
  if (!(error instanceof ConclaveError && error.code === "closed")) console.warn(error);
}
