/** The code that asks, the receipt store and the HTTP routes must all use the same words for who made a request, and for its status. */
import { OUTCOMES } from "@conclave/client/extension";

/**
 * Who has made a request: the agent's own code, or a caller of `routeApprovals`. Only that side gets the result. Otherwise a caller could
 * choose an input on which the app's `onApproval` acts.
 */
export type Owner = "app" | "http";

/** What `listApprovals` can say of an approval. It is `lost` if its agent was replaced by a new one while it was open. */
export const STATUSES = ["open", ...OUTCOMES, "lost"] as const;
