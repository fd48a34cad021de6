/**
 * An agent that sleeps is woken only for the topics to which it has a push subscription. The deployment limits those, and an `AgentObject`
 * can have more topics than that. This file decides which topics keep theirs, and when the shortage is reported. Does no I/O.
 *
 * The subscriptions are an LRU cache. A topic is *used* when its conversation is loaded and read, so the topic of a retired or
 * abandoned device grows old by itself.
 */
import { ConclaveError } from "../errors.js";
import { DAY_MS } from "../util/time.js";
import type { ReadSoFar } from "./sweep.js";

/** A topic that was used within this time is *live*: somebody may soon wait because it has no subscription. */
const LIVE_DAYS = 7;

type Use = Pick<ReadSoFar, "readMs" | "isRead">;

/** A topic that is not read, such as a blocked agent's, needs no subscription. */
const usedAt = ({ readMs, isRead }: Use): number => (isRead ? readMs : 0);

export const newestFirst = <T extends Use>(topics: readonly T[]): T[] =>
  [...topics].sort((one, other) => usedAt(other) - usedAt(one));

export const isLive = (topic: Use, now: number): boolean => usedAt(topic) > now - LIVE_DAYS * DAY_MS;

/** A time at which a topic was left without a subscription. */
export interface Shortage {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly isLive: boolean;
}

/** The first shortage is reported. After that, only a live topic causes a report, and at most one a day. */
export const isReportDue = (shortage: Shortage, reported: Shortage | undefined): boolean =>
  reported === undefined || (shortage.isLive && (!reported.isLive || shortage.at >= reported.at + DAY_MS));

export function shortageError({ isLive }: Shortage): ConclaveError {
  const losers = isLive ? `conversations that were used in the last ${LIVE_DAYS} days` : "the quietest conversations";
  return new ConclaveError(
    "resource-exhausted",
    `the deployment takes no more push subscriptions of this agent, so ${losers} have none, and their next post can wait for a day: ask the operator to raise CONCLAVE_MAX_PUSH_TOPICS`,
    { retryable: true },
  );
}
