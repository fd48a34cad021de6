/**
 * A deployment limits the number of subscriptions per recipient, but does not publish the limit. The client starts
 * without one, and lowers its estimate by bisection each time the deployment rejects an update as too large.
 */

/** The subscription counts from which a {@link SubscriptionBudget} is calculated. */
export interface SubscriptionCounts {
  /** The current estimate of the deployment's limit on subscriptions. `Infinity` until an update has been rejected. */
  readonly capacity: number;
  /** The number of topics that this update should subscribe to. */
  readonly listed: number;
  /** The number of existing subscriptions that are within this update's scope, so that it can keep or remove them. */
  readonly covered: number;
  /** The number of existing subscriptions in total, including those of conversations that are not loaded. */
  readonly total: number;
}

/** How many of the wanted topics fit within the estimated limit on push subscriptions. */
export interface SubscriptionBudget {
  /** The number of topics to subscribe to, taken from the start of the list of wanted topics. */
  readonly admitted: number;
  /**
   * The lower estimate of the subscription limit to try next if the deployment rejects `admitted` topics as too many.
   */
  readonly smallerCapacity: number;
}

/**
 * Computes how many of the wanted topics fit within the estimated subscription limit, after allowing for the
 * subscriptions outside this update's scope, which it cannot remove.
 */
export function subscriptionBudget({ capacity, listed, covered, total }: SubscriptionCounts): SubscriptionBudget {
  const outsideListing = total - covered;
  const admitted = Math.min(listed, Math.max(capacity - outsideListing, 0));
  // The lower bound for the bisection is the number of existing subscriptions, which are known to fit. If the update
  // asks for no more than that and is still rejected, the lower bound is 0.
  const knownToFit = admitted > covered ? covered : 0;
  return { admitted, smallerCapacity: outsideListing + Math.floor((knownToFit + admitted) / 2) };
}
