/** Decides when an order is attempted again, and when it is given up. */
import { isOrderPending, type Order } from "../../../agents/rules/order.js";
import { DAY_MS, HOUR_MS } from "../../../rules/util/time.js";

const PAUSE_MS = { shortest: 5_000, longest: 600_000 };

type Approved = Pick<Order, "approvedAt">;

/** Returns the time after which an order's action is no longer attempted. */
export const retryDeadline = ({ approvedAt }: Approved): number => approvedAt + HOUR_MS;

/**
 * Returns the time of the next attempt, which for a finished order only posts its outcome. The pause equals the order's
 * age, which makes the backoff exponential.
 */
export function nextAttemptAt(order: Pick<Order, "approvedAt" | "status">, now: number): number {
  const longest = isOrderPending(order.status) ? Math.min(PAUSE_MS.longest, retryDeadline(order) - now) : DAY_MS;
  return now + Math.max(Math.min(now - order.approvedAt, longest), PAUSE_MS.shortest);
}

/** Returns whether an order has taken long enough to tell its user. A few seconds are not worth a post. */
export const isDelayed = ({ approvedAt }: Approved, now: number): boolean => now - approvedAt >= PAUSE_MS.shortest;
