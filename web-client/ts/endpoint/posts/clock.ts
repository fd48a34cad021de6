/**
 * A device's clock can be wrong, so this gives a tab the deployment's time. Only the tab that runs the engine stays connected to the
 * deployment, so this asks that tab for the offset after each connection.
 */
import type { EndpointClient } from "../tabs/endpoint_client.js";

/** The deployment reports whole seconds, and late. So a smaller difference does not show that the local clock is wrong. */
const OFFSET_MS_MIN = 5_000;

/**
 * Returns a function that gives the time in milliseconds since the epoch.
 *
 * @internal
 */
export function deploymentClock(client: EndpointClient): () => number {
  let offsetMs = 0;
  const take = (measuredMs: number): void => void (offsetMs = Math.abs(measuredMs) < OFFSET_MS_MIN ? 0 : measuredMs);
  client.watch((events) => {
    if (events.some((event) => event.kind === "connection" && event.state === "online"))
      client.call("clockOffset", []).then(take, client.log.onFailure("reading the clock offset"));
  });
  return () => Date.now() + offsetMs;
}
