/**
 * The deployment lets an agent publish 512 MiB a day, and others must not use that up by provoking replies. These daily quotas, which are
 * fixed-window counters, leave a part of it for the agent's other posts. Does no I/O.
 */
import { DAY_MS } from "../../rules/util/time.js";

/**
 * The bytes of one day. A *party* is a user or an agent that writes to this one. When all parties together have used theirs, each may still
 * use its `reserve`.
 */
export const REPLY_BYTES = { party: 16 << 20, all: 128 << 20, reserve: 64 << 10 };

/** The protocol publishes a content three times (early copy, proposal and signed record), and adds signatures and votes. */
const POST = { copies: 3, overheadBytes: 4_096 };

/** What one party, or all together, have caused on one day of UTC. */
export interface DailyUsage {
  readonly day: number;
  readonly bytes: number;
}

const dayOf = (now: number): number => Math.floor(now / DAY_MS);
const usedToday = (usage: DailyUsage | undefined, now: number): number => (usage?.day === dayOf(now) ? usage.bytes : 0);

/** The usage after one more post, whose content has `contentBytes`. */
export const charged = (usage: DailyUsage | undefined, contentBytes: number, now: number): DailyUsage => ({
  day: dayOf(now),
  bytes: usedToday(usage, now) + POST.copies * contentBytes + POST.overheadBytes,
});

/** Whose budget keeps a party's messages waiting, if any does. */
export function usedUpBudget(
  own: DailyUsage | undefined,
  all: DailyUsage | undefined,
  now: number,
): "party" | "all" | undefined {
  if (usedToday(own, now) >= REPLY_BYTES.party) return "party";
  return usedToday(all, now) >= REPLY_BYTES.all && usedToday(own, now) >= REPLY_BYTES.reserve ? "all" : undefined;
}
