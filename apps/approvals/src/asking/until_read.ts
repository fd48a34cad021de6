/**
 * Before an agent signs the outcome of an approval, it must know that no decision is still on its way. This function waits until a direct
 * conversation is read to its end, or says why it cannot be.
 */
import type { AgentAddress } from "@conclave/client";
import { backoffMs, type ExtendedEndpoint } from "@conclave/client/extension";

/** The exponential backoff between two looks at a conversation that is behind. */
const POLL_MS = { first: 5, longest: 250 };

const OBSTACLES = {
  blocked: "it is blocked",
  "over-quota": "its quota is used up",
  "notices-full": "it has too many uncertified posts",
};

/** @throws if it cannot be read, or the signal's reason. */
export async function untilRead(
  endpoint: ExtendedEndpoint,
  device: AgentAddress,
  signal: AbortSignal,
  isOffline?: () => boolean,
): Promise<void> {
  for (let polls = 1; ; polls++) {
    const state = await endpoint.readState(device, signal);
    if (state === "complete") return;
    if (state !== "behind") throw new Error(OBSTACLES[state]);
    if (isOffline?.()) throw new Error("the endpoint is offline");
    await endpoint.clock.sleepOrThrow(backoffMs(POLL_MS, polls), signal);
  }
}
