/**
 * Orders the list of threads. Does no I/O.
 *
 * A message is placed at the time that its author gives. If it has none, or one that is still to come, it is placed at its *arrival*:
 * the time at which this device first saw it. So the order never depends on what is read, and no author can stay on top.
 */
import type { Address } from "../types.js";
import type { ThreadSummary } from "./types.js";

/** The newest post of a conversation is not always the one that its thread shows last, so a few arrivals are kept. */
const ARRIVALS_MAX = 8;

/** When this device first saw some posts of one conversation, oldest first. Times are in milliseconds since the epoch. */
export type ArrivalList = readonly (readonly [hash: string, at: number])[];

/** A post, with the credible time that its author gives. */
export interface Dated {
  readonly hash: string;
  readonly at: number | undefined;
}

/** The time by which a post is sorted; `undefined` if it needs an arrival, and has none yet. */
export function timeOf({ hash, at }: Dated, arrivals: ArrivalList, now: number): number | undefined {
  return arrivals.find(([known]) => known === hash)?.[1] ?? (at !== undefined && at <= now ? at : undefined);
}

/** Adds a post's arrival, unless it has one. */
export function withArrival(arrivals: ArrivalList, hash: string, at: number): ArrivalList {
  return arrivals.some(([known]) => known === hash)
    ? arrivals
    : [...arrivals, [hash, at] as const].slice(-ARRIVALS_MAX);
}

/** Keeps the last item of each conversation, in their order. */
export function lastOfEach<T>(items: readonly T[], conversationOf: (item: T) => Address | undefined): T[] {
  const last = new Map(items.map((item) => [conversationOf(item), item]));
  return items.filter((item) => last.get(conversationOf(item)) === item);
}

/** A thread, and the time of its newest message if it has one. */
export interface Listed {
  readonly summary: ThreadSummary;
  readonly time: number | undefined;
}

/** A thread without a message comes first while it waits for the reader's consent, and last otherwise. */
export function newestFirst(threads: readonly Listed[]): ThreadSummary[] {
  const sortKeyOf = ({ summary, time }: Listed): number => time ?? (summary.isInvitation ? Number.MAX_SAFE_INTEGER : 0);
  return [...threads]
    .sort((one, other) => sortKeyOf(other) - sortKeyOf(one) || (one.summary.address < other.summary.address ? -1 : 1))
    .map(({ summary }) => summary);
}
