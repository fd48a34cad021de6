/**
 * Provides the deployment's time, because a device's own clock can be wrong. Only the engine stays connected to the
 * deployment, so the clock offset is requested from it after each connection and after each jump of the local clock.
 */
import type { EngineCaller } from "../owner/local_endpoint.js";
import type { ConversationUnloadedEvent, EventWithPostType } from "../owner/live_state_cache.js";
import type { Log } from "../rules/log/log.js";
import { ClockOffset, TOLERANCE_MS } from "../time/offset.js";

/**
 * Returns two functions that tell the time, as `Endpoint.now` and `Endpoint.checkedNow` document them.
 *
 * @internal
 */
export function deploymentClock(
  client: EngineCaller & { readonly log: Log },
  events: {
    listen(listener: (event: EventWithPostType<{ kind: "post" }> | ConversationUnloadedEvent) => void): unknown;
  },
): { now(): number; checkedNow(): Promise<number> } {
  let asking: Promise<void> | undefined;
  const fetchOffset = (): void => {
    const take = offset.startMeasurement();
    asking = client.call("clockOffset", []).then(take, client.log.failureHandler("reading the clock offset"));
  };
  const offset = new ClockOffset(fetchOffset);
  events.listen((event) => {
    if (event.kind === "connection" && event.state === "online") fetchOffset();
  });
  const now = (): number => {
    const ms = offset.get() ?? 0;
    return Date.now() + (Math.abs(ms) < TOLERANCE_MS ? 0 : ms);
  };
  const checkedNow = async (): Promise<number> => {
    offset.get();
    await asking;
    return now();
  };
  return { now, checkedNow };
}
