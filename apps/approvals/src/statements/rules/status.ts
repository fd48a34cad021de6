/** Whose a request is, and where it stands. The asker, the receipt store and the HTTP routes must all use the same words. */
import { OUTCOMES } from "@conclave/client/extension";

/** Who has made a request: the agent's own code, or a caller of `routeApprovals` (decision 0075). */
export type Owner = "app" | "http";

/** What `listApprovals` can say of an approval. */
export const STATUSES = ["open", ...OUTCOMES, "lost"] as const;
