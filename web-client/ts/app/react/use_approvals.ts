/** The hook for a person's approvals. */
import type { Approval } from "../approvals/approval.js";
import { approvals, type ApprovalsOptions } from "../approvals/list.js";
import { useEndpoint } from "./provider.js";
import { useLive } from "./use_live.js";

const NONE: readonly Approval[] = [];

/**
 * Returns the requests for approval that this device has got, open and finished, the newest first. The list is empty until the
 * endpoint is open. The options may be a new object at each render.
 *
 * @example
 * ```ts
 * const open = useApprovals({ from: ["agent:shop"] }).filter(({ status }) => status === "open");
 * ```
 */
export function useApprovals(options: ApprovalsOptions = {}): readonly Approval[] {
  const endpoint = useEndpoint();
  return useLive(endpoint && approvals(endpoint, options), NONE);
}
