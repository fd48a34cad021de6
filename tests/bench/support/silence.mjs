// Waits until the members of a conversation no longer trust their device lists. The wait is real, so the views' timers
// run as they do for a user.

import { until } from "../../support/until.mjs";

/** A view trusts a device list for a minute. */
const SILENCE_MS = 65_000;
/** An open view repeats its lookups after a minute, and then after longer and longer pauses. */
const DEADLINE_MS = 20 * 60_000;
const POLL_MS = 500;

/** Whether one of a relay's `calls` asks the Registry for a user's devices. */
export const isLookup = (call) => /^(POST|socket) LookupUser$/.test(call);

/**
 * Resolves after more than a minute in which no lookup has passed `relay`. For a view that has just opened, that takes
 * three minutes.
 */
export function waitForSilence(relay) {
  const startMs = performance.now();
  const lastLookupMs = () => relay.events.findLast(({ call }) => isLookup(call))?.atMs ?? startMs;
  const isSilent = () => performance.now() - Math.max(startMs, lastLookupMs()) > SILENCE_MS;
  return until("a minute without a lookup", isSilent, DEADLINE_MS, POLL_MS);
}
