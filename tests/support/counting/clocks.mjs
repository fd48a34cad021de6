// Controls time in a page and in its workers, which Playwright's clock does not reach.

/** @import { Page } from "playwright-core" */

/**
 * Prevents every timer of more than a second from firing, so that no timeout, retry or periodic check can change a
 * count on a slow machine. Runs in a page or worker, before any other script.
 */
export function disableTimeouts() {
  const LONGEST_MS = 1_000;
  const NEVER_MS = 2 ** 31 - 1;
  const stretch = (ms = 0) => (ms > LONGEST_MS ? NEVER_MS : ms);
  for (const name of ["setTimeout", "setInterval"]) {
    const start = Reflect.get(globalThis, name);
    /** @param {unknown} callback @param {number} [ms] @param {...unknown} rest */
    const stretched = (callback, ms, ...rest) => start(callback, stretch(ms), ...rest);
    Reflect.set(globalThis, name, stretched);
  }
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  AbortSignal.timeout = (ms) => timeout(stretch(ms));
}

/**
 * Advances the wall clock and the monotonic clock of a page and its workers by `ms`. Fires no timers.
 * @param {Page} page @param {number} ms
 */
export async function skipTime(page, ms) {
  /** @param {number} skippedMs */
  const skip = (skippedMs) => {
    for (const clock of [Date, performance]) {
      const now = clock.now.bind(clock);
      clock.now = () => now() + skippedMs;
    }
  };
  await Promise.all([page.evaluate(skip, ms), ...page.workers().map((worker) => worker.evaluate(skip, ms))]);
}
