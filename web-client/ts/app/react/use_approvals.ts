/** A component must render again when a request arrives or ends. This hook subscribes it to the list of received requests. */
import { approvals, type ApprovalsOptions } from "../approvals/approvals.js";
import type { ApprovalsState } from "../approvals/list.js";
import { useEndpoint } from "./provider.js";
import { useLive } from "./use_live.js";

const LOADING: ApprovalsState = {
  isLoading: true,
  isCatchingUp: true,
  requests: [],
  hasOlder: false,
  loadOlder: async () => undefined,
  historyError: undefined,
};

/**
 * Returns the requests for approval that this device has got, the newest first. It is loading until the endpoint is open and its store
 * has been read. Say "no requests" only once `isCatchingUp` is `false`. The options may be a new object at each render.
 *
 * @example
 * ```ts
 * const { isCatchingUp, requests } = useApprovals({ from: ["agent:shop"] });
 * ```
 */
export function useApprovals(options: ApprovalsOptions = {}): ApprovalsState {
  const endpoint = useEndpoint();
  return useLive(endpoint && approvals(endpoint, options), LOADING);
}
