/**
 * Acknowledges a batch of deliveries with a single change event. A user can read hundreds of posts in one go, and tabs
 * should not render the unread count dropping one by one.
 */
import type { EndpointHandle } from "../conclave_web_client.js";
import { hasCode } from "../rules/errors.js";
import { deserializeError } from "../wasm/core_errors.js";
import type { EventHub } from "./event_hub.js";

/**
 * The number of acknowledgements sent to the engine concurrently. They share one commit, but delay the engine's other
 * work.
 */
const CONCURRENT_ACKS_MAX = 64;

/**
 * Acknowledges the deliveries in `wanted` and returns the ids that were acknowledged. Ids that the engine does not
 * know, such as those from a forgotten conversation, are omitted.
 */
export async function acknowledge(
  { handle, events }: { readonly handle: EndpointHandle; readonly events: EventHub },
  wanted: string[],
): Promise<string[]> {
  const ids: string[] = [];
  const failures: unknown[] = [];
  const acknowledgeOne = async (id: string): Promise<void> => {
    try {
      await handle.acknowledge(id);
      ids.push(id);
    } catch (thrown) {
      if (!hasCode(deserializeError(thrown), "not-found")) failures.push(thrown);
    }
  };
  for (let start = 0; start < wanted.length && failures.length === 0; start += CONCURRENT_ACKS_MAX)
    await Promise.all(wanted.slice(start, start + CONCURRENT_ACKS_MAX).map(acknowledgeOne));
  if (ids.length > 0) events.onStoreChange({ kind: "acknowledgment", ids });
  if (failures.length > 0) throw failures[0];
  return ids;
}
