import type { Endpoint } from "../endpoint.js";
import { type Live } from "../threads/live.js";
import type { AgentAddress } from "../types.js";
import { type Approval } from "./approval.js";
/** Whose requests to list. */
export interface ApprovalsOptions {
  /**
   * Lists only the requests of these agents, and accepts them. A new device also says hello to each, so that even a sleeping agent
   * sends it the open requests at once. By default, the list has the requests of every agent that is not blocked.
   */
  readonly from?: readonly AgentAddress[] | undefined;
}
/** The requests that this device has got, open and finished, the newest first. It is empty until the store has been read. */
export interface Approvals extends Live<readonly Approval[]> {
  /**
   * Resolves with the oldest open request, and waits if there is none.
   *
   * @throws {@link client!HistoryError HistoryError} if the endpoint closes, or the signal's reason.
   */
  next(options?: { readonly signal?: AbortSignal | undefined }): Promise<Approval>;
}
/**
 * Returns the requests for approval that this endpoint has got. The same arguments give the same object.
 *
 * @example
 * ```ts
 * const list = approvals(dana, { from: ["agent:shop"] });
 * list.subscribe(() => render(list.get()));
 * ```
 *
 * @throws {@link client!HistoryError HistoryError} `invalid-options`
 */
export declare function approvals(endpoint: Endpoint, options?: ApprovalsOptions): Approvals;
