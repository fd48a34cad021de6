/**
 * A browser keeps one push subscription for each service worker, and the agent's store has the address that the deployment pushes to. The
 * two can drift apart. The store decides, and this rule says how the browser's subscription follows it.
 */

/** A service worker sends this message to a page, with a port. The page answers if it has an agent open that gets pushes. */
export const IS_APP_OPEN = "conclave: is the app open?";

/** After a click on a post's notification, a service worker sends this text and an address to a page. The page goes there. */
export const GO_TO = "conclave: go to ";

/** What an agent and one service worker's registration have at one moment. */
export interface SubscriptionFacts {
  /** The address that the agent has stored for this registration. `undefined` if it wants no pushes here. */
  readonly stored: string | undefined;
  /** The address of the browser's subscription. */
  readonly current: string | undefined;
  /** Whether the deployment has dropped the stored address. */
  readonly isGone: boolean;
  readonly isRetired: boolean;
  /** Whether a push would open this agent, even if another agent has subscribed. */
  readonly isServed: boolean;
}

/** Returns what to do with the browser's subscription. Two agents never share one: each would get the other's notifications. */
export function subscriptionStep(facts: SubscriptionFacts): "keep" | "replace" | "end" {
  const { stored, current, isGone, isRetired, isServed } = facts;
  if (stored !== undefined && !isRetired) return current === stored && !isGone ? "keep" : "replace";
  return current !== undefined && (current === stored || isServed) ? "end" : "keep";
}
