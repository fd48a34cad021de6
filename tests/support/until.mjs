// Polls for a condition, with a deadline. Tests use this instead of sleeping.

/** Milliseconds a test waits for something that should happen soon, on a slow and busy machine. */
export const DEFAULT_DEADLINE_MS = 30_000;

/** A tenth of the time waited, from 20 to 100 ms. Each look takes CPU time from the work that it waits for. */
const defaultPollMs = (/** @type {number} */ waitedMs) => Math.min(Math.max(waitedMs / 10, 20), 100);

/**
 * Calls `probe` until it returns something other than `undefined`, `null` or `false`, and returns that. A probe that
 * throws counts as "not yet"; its last error is the cause of the failure. `pollMs` fixes the pause between two calls.
 * Set it if the probe is costly, or must catch a short moment.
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
