/**
 * A deployment limits the number of subscriptions per recipient, but does not publish the limit. The client starts
 * without one, and lowers its estimate by bisection each time the deployment rejects an update as too large.
 */

/** The numbers from which a {@link SubscriptionBudget} is calculated. */
export interface SubscriptionCounts {
  /** The current estimate of the deployment's limit. `Infinity` until an update has been rejected. */
  readonly capacity: number;
  /** The number of topics that the listing wants subscribed. */
  readonly listed: number;
  /** The number of existing subscriptions that the listing covers. */
  readonly covered: number;
  /** The number of existing subscriptions in total, including those of conversations that are not loaded. */
  readonly total: number;
}

/** How many of a listing's topics fit within the estimated limit. */
export interface SubscriptionBudget {
  /** The number of topics to subscribe to, counted from the start of the listing. */
  readonly admitted: number;
  /** The estimate to try next if the deployment rejects that many. */
  readonly smallerCapacity: number;
}

/**
 * Divides the estimated capacity between a listing and the subscriptions outside it, which the update cannot remove.
 */
export function subscriptionBudget({ capacity, listed, covered, total }: SubscriptionCounts): SubscriptionBudget {
  const outsideListing = total - covered;
  const admitted = Math.min(listed, Math.max(capacity - outsideListing, 0));
  // The existing subscriptions are known to fit, unless the update does not exceed them and is rejected anyway.
  const knownToFit = admitted > covered ? covered : 0;
  return { admitted, smallerCapacity: outsideListing + Math.floor((knownToFit + admitted) / 2) };
}
