/** Repeats a step of a send that needs the network, such as an upload, until the endpoint is back online. */
import { waitForCloseError } from "../endpoint/close_error.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { hasCode } from "../rules/errors.js";
import { linkedController } from "../rules/util/abort.js";

/**
 * The delays before retrying a step that failed although the endpoint appears to be online. The last one is long enough
 * for the endpoint to notice a dead connection. After that, the network is not the cause, and further uploads would
 * only use up the sender's budget.
 */
const ONLINE_DELAYS_MS = [5_000, 90_000];

/** Returns whether the endpoint is offline and can come back, which a retired or read-only one cannot. */
function isOffline({ state: { connection } }: Endpoint): boolean {
  return connection.state === "offline" && connection.reason !== "retired" && connection.reason !== "read-only";
}

/** Waits until `isDone` holds after a change of the connection, or until `timeoutMs` has passed. */
async function waitForConnection(
  endpoint: Endpoint,
  isDone: () => boolean,
  signal: AbortSignal,
  timeoutMs?: number,
): Promise<void> {
  if (isDone()) return;
  const waiting = linkedController(signal);
  const cancelTimer =
    timeoutMs === undefined ? undefined : internalsOf(endpoint).clock.startTimer(() => waiting.abort(), timeoutMs);
  try {
    for await (const _ of endpoint.events({ signal: waiting.signal })) if (isDone()) return;
    if (!waiting.signal.aborted) throw await waitForCloseError(endpoint);
  } catch (error) {
    if (!waiting.signal.aborted) throw error;
  } finally {
    cancelTimer?.();
    waiting.abort();
    signal.throwIfAborted();
  }
}

/**
 * Resolves once the endpoint is not offline.
 *
 * @throws the signal's reason, or the error with which the endpoint has ended.
 */
export function waitWhileOffline(endpoint: Endpoint, signal: AbortSignal): Promise<void> {
  return waitForConnection(endpoint, () => !isOffline(endpoint), signal);
}

/** Runs `step`, and repeats it after a failed upload or import, however long the endpoint stays offline. */
export async function retryWhenOnline<T>(endpoint: Endpoint, signal: AbortSignal, step: () => Promise<T>): Promise<T> {
  for (let onlineFailures = 0; ; ) {
    const { since } = endpoint.state.connection;
    const hasDropped = (): boolean => isOffline(endpoint) || endpoint.state.connection.since !== since;
    try {
      return await step();
    } catch (error) {
      if (!hasCode(error, "network-unavailable", "module-unavailable")) throw error;
      const delayMs = ONLINE_DELAYS_MS[onlineFailures];
      if (delayMs === undefined && !hasDropped()) throw error;
      await waitForConnection(endpoint, hasDropped, signal, delayMs);
      onlineFailures = hasDropped() ? 0 : onlineFailures + 1;
      await waitWhileOffline(endpoint, signal);
    }
  }
}
