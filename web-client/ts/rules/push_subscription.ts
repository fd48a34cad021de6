/**
 * Reconciles the browser's push subscription with the agent's store. A browser keeps one subscription per service
 * worker, while the store records the URL that the deployment pushes to, and the two can drift apart. The store is the
 * source of truth.
 */

/**
 * The message that a service worker sends to a page, along with a reply port, to find out whether the app is open. The
 * page replies if it has an open agent that receives pushes.
 */
export const IS_APP_OPEN = "conclave: is the app open?";

/** The tag of the plain (placeholder) notification, and the first word of every post notification's tag. */
export const NOTIFICATION_TAG = "conclave";

/**
 * The prefix of the message that a service worker sends to a page when the user clicks a post's notification. The page
 * navigates to the URL that follows the prefix.
 */
export const NAVIGATE_PREFIX = "conclave: go to ";

/** A snapshot of the push subscription state of one agent and one service worker registration. */
export interface PushSubscriptionState {
  /**
   * The push URL that the agent has stored for this registration, or `undefined` if the agent does not want pushes
   * through it.
   */
  readonly stored: string | undefined;
  /** The push URL of the browser's current subscription, if there is one. */
  readonly current: string | undefined;
  /** Whether the deployment has dropped the stored push URL. */
  readonly isGone: boolean;
  readonly isRetired: boolean;
  /**
   * Whether this is the agent that the service worker opens when a push arrives. This can be true even if another agent
   * created the subscription.
   */
  readonly isServed: boolean;
}

/**
 * Returns what to do with the browser's push subscription. Two agents never share a subscription, because each would
 * receive the other's notifications.
 */
export function decideSubscriptionAction(facts: PushSubscriptionState): "keep" | "replace" | "end" {
  const { stored, current, isGone, isRetired, isServed } = facts;
  if (stored !== undefined && !isRetired) return current === stored && !isGone ? "keep" : "replace";
  return current !== undefined && (current === stored || isServed) ? "end" : "keep";
}
