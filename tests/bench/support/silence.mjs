// Waits until the cached device lists of a conversation's members have expired. The wait uses real time, so the views'
// timers run as they do for a user.

import { until } from "../../support/until.mjs";

/** Slightly longer than the one minute for which a view caches a device list. */
const SILENCE_MS = 65_000;
/** The timeout is long because an open view repeats its lookups after a minute, and then at increasing intervals. */
const DEADLINE_MS = 20 * 60_000;
const POLL_MS = 500;

/** Whether `call`, an entry in a relay's `calls`, is a Registry lookup of a user's devices. */
export const isLookup = (call) => /^(POST|socket) LookupUser$/.test(call);

/**
 * Resolves once no lookup has passed through `relay` for more than a minute. For a view that has just opened, this
 * takes three minutes.
 */
export function waitForSilence(relay) {
  const startMs = performance.now();
  const lastLookupMs = () => relay.events.findLast(({ call }) => isLookup(call))?.atMs ?? startMs;
  const isSilent = () => performance.now() - Math.max(startMs, lastLookupMs()) > SILENCE_MS;
  return until("a minute without a lookup", isSilent, DEADLINE_MS, POLL_MS);
}
