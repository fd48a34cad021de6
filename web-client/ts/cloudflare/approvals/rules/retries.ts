/** Decides when an unfinished order is attempted again, and when it is given up. */
import type { Order } from "../../../agents/rules/order.js";
import { HOUR_MS } from "../../../rules/util/time.js";

const PAUSE_MS = { shortest: 5_000, longest: 600_000 };

type Approved = Pick<Order, "approvedAt">;

/** Returns the time after which an order is no longer attempted. */
export const retryDeadline = ({ approvedAt }: Approved): number => approvedAt + HOUR_MS;

/** Returns the time of the next attempt. The pause equals the order's age, which makes the backoff exponential. */
export function nextAttemptAt(order: Approved, now: number): number {
  const pauseMs = Math.min(Math.max(now - order.approvedAt, PAUSE_MS.shortest), PAUSE_MS.longest);
  return Math.min(now + pauseMs, retryDeadline(order));
}

/** Returns whether an order has taken long enough to tell its user. A few seconds are not worth a post. */
export const isDelayed = ({ approvedAt }: Approved, now: number): boolean => now - approvedAt >= PAUSE_MS.shortest;
