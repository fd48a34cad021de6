/**
 * Decides which topics keep their push subscriptions when there are not enough for all, and when to report the
 * shortage. A sleeping agent is woken only for topics that it has a push subscription to, but the deployment limits the
 * number of subscriptions, and an `AgentObject` can have more topics than that. Does no I/O.
 *
 * The subscriptions form an LRU cache. A topic counts as *used* when its conversation is loaded and read, so the topic
 * of a retired or abandoned device ages out naturally.
 */
import { ConclaveError } from "../errors.js";
import { DAY_MS } from "../util/time.js";
import type { TopicReadState } from "./missed_message_sweep.js";

/**
 * A topic used within this many days is *live*: a new post is likely, and would be delayed if the topic had no push
 * subscription.
 */
const LIVE_DAYS = 7;

type TopicUsage = Pick<TopicReadState, "readMs" | "isRead">;

/**
 * Returns when a topic was last used, or 0 if the agent does not read it (a blocked agent's topic, for example) and so
 * needs no subscription.
 */
const lastUsedAt = ({ readMs, isRead }: TopicUsage): number => (isRead ? readMs : 0);

export const newestFirst = <T extends TopicUsage>(topics: readonly T[]): T[] =>
  [...topics].sort((one, other) => lastUsedAt(other) - lastUsedAt(one));

export const isRecentlyUsed = (topic: TopicUsage, now: number): boolean => lastUsedAt(topic) > now - LIVE_DAYS * DAY_MS;

/** An occasion on which a topic was left without a push subscription because the agent had reached its limit. */
export interface SubscriptionShortage {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly isLive: boolean;
}

/**
 * Returns whether to report a shortage of push subscriptions, given the last one reported. The first shortage is always
 * reported. After that, only shortages that affect a live (recently used) topic are, at most once a day.
 */
export const isReportDue = (shortage: SubscriptionShortage, reported: SubscriptionShortage | undefined): boolean =>
  reported === undefined || (shortage.isLive && (!reported.isLive || shortage.at >= reported.at + DAY_MS));

export function subscriptionShortageError({ isLive }: SubscriptionShortage): ConclaveError {
  const losers = isLive ? `conversations used in the last ${LIVE_DAYS} days` : "the least active conversations";
  return new ConclaveError(
    "resource-exhausted",
    `the deployment accepts no more push subscriptions from this agent, so ${losers} have none, and their next post may be delayed by a day: ask the operator to raise CONCLAVE_MAX_PUSH_TOPICS`,
    { retryable: true },
  );
}
