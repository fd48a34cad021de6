/** A component must render again when a request arrives or ends. This hook subscribes it to the list of received requests. */
import { useEndpoint, useLive } from "@conclave/client/react";
import { approvals, type ApprovalsOptions } from "../deciding/approvals.js";
import { type ApprovalsState, LOADING, WHEN_FAILED } from "../deciding/list.js";

/**
 * Returns the requests for approval that this device has got, the newest first. It is loading until the endpoint is open and its store
 * has been read. Say "no requests" only once `isCatchingUp` is `false` and there is no `error`.
 * The options may be a new object at each render.
 *
 * @example
 * ```ts
 * const { isCatchingUp, requests } = useApprovals({ from: ["agent:shop"] });
 * ```
 */
export function useApprovals(options: ApprovalsOptions = {}): ApprovalsState {
  const endpoint = useEndpoint();
  return useLive(endpoint && approvals(endpoint, options), LOADING, WHEN_FAILED);
}
