// Waits a moment for another process: a killed server that still has the port or the state, or a build.

import { setTimeout } from "node:timers/promises";

/** How long a start waits before it reports that something is in use, in milliseconds. */
const TIMEOUT_MS = 1_500;

const PAUSE_MS = 25;

/**
 * Runs `attempt` until it succeeds. Throws its last error after the timeout.
 * @type {<T>(attempt: () => T | Promise<T>) => Promise<T>}
 */
export async function retryBriefly(attempt) {
  for (const end = Date.now() + TIMEOUT_MS; ; await setTimeout(PAUSE_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}
