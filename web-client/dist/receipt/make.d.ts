import type { Endpoint } from "../endpoint.js";
import type { AgentAddress, Post } from "../types.js";
/** The certified posts of one approval, all from one direct conversation. */
export interface ReceiptPosts {
  /** The other member of that conversation. */
  readonly conversation: AgentAddress;
  readonly request: Pick<Post, "postId" | "author">;
  readonly decision: Pick<Post, "postId" | "author">;
  readonly outcome?: Pick<Post, "postId" | "author"> | undefined;
  /** The ids of the users whose devices may be the two members. Others are left out. */
  readonly users?: readonly string[];
}
/**
 * Returns the receipt. It has no date if the Registry does not answer within 10 seconds.
 *
 * @throws {@link HistoryError} `not-found` if a post is not certified, or the signal's reason.
 */
export declare function makeReceipt(
  endpoint: Endpoint,
  { conversation, request, decision, outcome, users }: ReceiptPosts,
  {
    signal,
  }?: {
    readonly signal?: AbortSignal | undefined;
  },
): Promise<Blob>;
