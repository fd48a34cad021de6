/** A person can read hundreds of posts at once, and no tab should draw their countdown. So one call acknowledges them all, with one event. */
import type { Handle } from "../conclave_web_client.js";
import { hasCode } from "../rules/errors.js";
import { fromCore } from "../wasm/core_errors.js";
import type { EventHub } from "./event_hub.js";

/** Those that reach the engine together share a commit, and its other work waits behind them. */
const AT_ONCE = 64;

/** Returns the ids that were acknowledged. It leaves out those that the engine does not know, such as a forgotten conversation's. */
export async function acknowledge(
  { handle, events }: { readonly handle: Handle; readonly events: EventHub },
  wanted: string[],
): Promise<string[]> {
  const ids: string[] = [];
  const failures: unknown[] = [];
  const acknowledgeOne = async (id: string): Promise<void> => {
    try {
      await handle.acknowledge(id);
      ids.push(id);
    } catch (thrown) {
      if (!hasCode(fromCore(thrown), "not-found")) failures.push(thrown);
    }
  };
  for (let start = 0; start < wanted.length && failures.length === 0; start += AT_ONCE)
    await Promise.all(wanted.slice(start, start + AT_ONCE).map(acknowledgeOne));
  if (ids.length > 0) events.changed({ kind: "acknowledgment", ids });
  if (failures.length > 0) throw failures[0];
  return ids;
}
