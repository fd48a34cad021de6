/** The hook for a person's approvals. */
import type { Approval } from "../approvals/approval.js";
import { type ApprovalsOptions } from "../approvals/list.js";
/**
 * Returns the requests for approval that this device has got, open and finished, the newest first. The list is empty until the
 * endpoint is open. The options may be a new object at each render.
 *
 * @example
 * ```ts
 * const open = useApprovals({ from: ["agent:shop"] }).filter(({ status }) => status === "open");
 * ```
 */
export declare function useApprovals(options?: ApprovalsOptions): readonly Approval[];
