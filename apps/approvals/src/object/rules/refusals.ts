/** Anybody can ask an `ApprovalAgent` for an approval, which it refuses. This file limits the posts and reports that they cause. Does no I/O. */
import { DAY_MS } from "@conclave/client/extension";

/**
 * How many strangers ever get a rejection. A post to a stranger makes it a known contact, which gets a storage quota of its own. So the
 * others get no answer. The first few are enough for a developer to see the mistake.
 */
const STRANGERS_MAX = 4;

/** What an object stores about the requests that it has refused. */
export interface Refusals {
  readonly strangersAnswered: number;
  /** Milliseconds since the epoch. */
  readonly reportedAt: number;
}

export const NO_REFUSALS: Refusals = { strangersAnswered: 0, reportedAt: 0 };

/** Whether a request gets a rejection, and whether the app hears of it, which it does at most once a day. */
export function planRefusal(before: Refusals, isStranger: boolean, now: number) {
  const isAnswered = !isStranger || before.strangersAnswered < STRANGERS_MAX;
  const isReported = now >= before.reportedAt + DAY_MS;
  const after: Refusals = {
    strangersAnswered: before.strangersAnswered + Number(isStranger && isAnswered),
    reportedAt: isReported ? now : before.reportedAt,
  };
  return { isAnswered, isReported, after };
}
