/** Logs errors that are not shown on the page. */
import { ConclaveError } from "@conclave/client";

/**
 * Logs `error` as a warning, for use as a `catch` handler. Ignores `closed` errors, because closing an endpoint is
 * expected to reject its pending calls.
 */
export function warnUnlessClosed(error: unknown): void {
  if (!(error instanceof ConclaveError && error.code === "closed")) console.warn(error);
}
