/** A component must render again when a request arrives or ends. This hook subscribes it to the list of received requests. */
import { useEndpoint } from "@conclave/client/react";
import { useSyncExternalStore } from "react";
import { approvals, type ApprovalsOptions } from "../deciding/approvals.js";
import type { ApprovalsState } from "../deciding/list.js";

const LOADING: ApprovalsState = {
  isLoading: true,
  isCatchingUp: true,
  requests: [],
  hasOlder: false,
  loadOlder: async () => undefined,
  historyError: undefined,
};

const loading = () => LOADING;
const subscribeToNothing = () => () => undefined;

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
  const list = endpoint && approvals(endpoint, options);
  return useSyncExternalStore(list?.subscribe ?? subscribeToNothing, list?.get ?? loading, loading);
}
