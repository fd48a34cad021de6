/**
 * Resolves once `promise` has settled either way, and prevents its rejection from being reported as unhandled.
 *
 * Use it only where another consumer of the same promise receives the error, such as the caller of a queued job.
 * Otherwise, log the error.
 */
export function whenSettled(promise: Promise<unknown>): Promise<unknown> {
  // Expected: another consumer of the promise receives this error.
  return promise.catch(() => undefined);
}
