/**
 * Resolves when `promise` has settled either way, and keeps its rejection from counting as unhandled.
 *
 * Use it only where another reader of the same promise gets the error, as the caller of a queued job does. Otherwise log the error.
 */
export function settlementOf(promise: Promise<unknown>): Promise<unknown> {
  // Expected: the error that the other reader gets.
  return promise.catch(() => undefined);
}
