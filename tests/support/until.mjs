// Polls for a condition, with a deadline. Tests use this instead of sleeping.

/** The default timeout for something that should happen promptly. It is generous to allow for slow, busy machines. */
export const DEFAULT_DEADLINE_MS = 30_000;

/**
 * Returns the polling interval: a tenth of the time waited so far, clamped to between 20 and 100 ms. Polling backs off
 * because it takes CPU time away from the work being awaited.
 */
const defaultPollMs = (/** @type {number} */ waitedMs) => Math.min(Math.max(waitedMs / 10, 20), 100);

/**
 * Calls `probe` until it returns something other than `undefined`, `null` or `false`, and returns that value. A probe
 * that throws is retried, and its last error becomes the `cause` of the timeout error. `pollMs` sets a fixed polling
 * interval, which is useful if the probe is expensive or must observe a short-lived state.
 * @template T
 * @param {string} what
 * @param {() => T | Promise<T>} probe
 * @param {number} [deadlineMs]
 * @param {number} [pollMs]
 * @returns {Promise<Exclude<T, undefined | null | false>>}
 */
export async function until(what, probe, deadlineMs = DEFAULT_DEADLINE_MS, pollMs = undefined) {
  const start = Date.now();
  let cause;
  for (;;) {
    try {
      const found = await probe();
      if (found !== undefined && found !== null && found !== false)
        return /** @type {Exclude<T, undefined | null | false>} */ (found);
      cause = undefined;
    } catch (error) {
      cause = error;
    }
    const waitedMs = Date.now() - start;
    if (waitedMs > deadlineMs) throw new Error(`waited ${deadlineMs} ms for ${what}`, { cause });
    await new Promise((resolve) => setTimeout(resolve, pollMs ?? defaultPollMs(waitedMs)));
  }
}
