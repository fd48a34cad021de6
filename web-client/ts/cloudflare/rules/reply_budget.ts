/**
 * Daily reply quotas, implemented as fixed-window counters. The deployment lets an agent publish 512 MiB a day, and
 * these quotas stop others from exhausting that by provoking replies, which leaves a share for the agent's other posts.
 * Does no I/O.
 */
import { DAY_MS } from "../../rules/util/time.js";

/**
 * The daily reply quotas, in bytes. A *party* is a user or agent that writes to this agent. Once the combined quota
 * (`all`) is exhausted, each party may still use up to `reserve`.
 */
export const REPLY_BYTES = { party: 16 << 20, all: 128 << 20, reserve: 64 << 10 };

/**
 * The factors for estimating how many bytes a post publishes. Its content is sent three times (in the post notice, the
 * proposal and the signed record), plus signatures and votes.
 */
const POST = { copies: 3, overheadBytes: 4_096 };

/** The reply bytes charged to one party, or to all parties combined, on one UTC day. */
export interface DailyUsage {
  readonly day: number;
  readonly bytes: number;
}

const utcDay = (now: number): number => Math.floor(now / DAY_MS);
const usedToday = (usage: DailyUsage | undefined, now: number): number =>
  usage?.day === utcDay(now) ? usage.bytes : 0;

/** Returns the updated usage after charging one post with `contentBytes` of content. */
export const addUsage = (usage: DailyUsage | undefined, contentBytes: number, now: number): DailyUsage => ({
  day: utcDay(now),
  bytes: usedToday(usage, now) + POST.copies * contentBytes + POST.overheadBytes,
});

/**
 * Returns which exhausted budget is holding back a party's messages (its own or the combined one), or `undefined` if
 * neither is.
 */
export function exhaustedBudget(
  own: DailyUsage | undefined,
  all: DailyUsage | undefined,
  now: number,
): "party" | "all" | undefined {
  if (usedToday(own, now) >= REPLY_BYTES.party) return "party";
  return usedToday(all, now) >= REPLY_BYTES.all && usedToday(own, now) >= REPLY_BYTES.reserve ? "all" : undefined;
}
