// Retries briefly while another process finishes, such as a build, or a killed server that still holds the port or the
// state folder.

import { setTimeout } from "node:timers/promises";

/** How long startup keeps retrying before it reports that a resource is in use, in milliseconds. */
const TIMEOUT_MS = 1_500;

const PAUSE_MS = 25;

/**
 * Retries `attempt` until it succeeds. Throws the last error after the timeout.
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
