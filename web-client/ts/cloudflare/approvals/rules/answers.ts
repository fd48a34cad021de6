/** Decides whether a "Yes" places an order, and otherwise names the reason. */
import { PROPOSAL_LIMITS, readChoice, readProposal } from "../../../agents/rules/order_posts.js";
import type { AgentAddress, Post } from "../../../rules/types.js";
import type { TextName } from "./wording.js";

/** The maximum number of unfinished orders per user. An agent has at most 1,000 in total. */
const PENDING_MAX = 3;

/** What is known about a "Yes" to the proposal that is open in its conversation. */
export interface YesFacts {
  readonly isDirect: boolean;
  readonly isExpired: boolean;
  /** The description in the signed proposal. */
  readonly stated: string;
  /** What the action now says about the same terms, or `undefined` if it is gone or rejects them. */
  readonly current: string | undefined;
  /** The position of the "Yes", minus that of the proposal. */
  readonly distance: number;
  /** The number of the user's orders that are in progress. */
  readonly pending: number;
}

/** Returns the reason to refuse a "Yes", or `undefined` if it places an order. */
export function findRefusal(yes: YesFacts): TextName | undefined {
  // Version 0.8.0 of the starter also proposed in groups, and such a proposal may still be open.
  if (!yes.isDirect) return "notDirect";
  if (yes.isExpired) return "expired";
  if (yes.current !== yes.stated) return "changed";
  if (yes.distance < 0) return "overtaken";
  if (yes.distance > PROPOSAL_LIMITS.posts) return "tooDistant";
  if (yes.pending >= PENDING_MAX) return "tooManyOrders";
  return undefined;
}

type RecentPost = Pick<Post, "hash" | "author" | "content">;

/**
 * Returns why `answer` does not reply to the open proposal, judging by the conversation's `recent` posts.
 *
 * @param hasOpenProposal Whether another proposal is open. It may not be certified yet.
 */
export function explainNotOpen(
  answer: RecentPost,
  recent: readonly RecentPost[],
  agent: AgentAddress,
  hasOpenProposal: boolean,
): TextName {
  const replyTo = readChoice(answer)?.replyTo;
  const isProposal = (post: RecentPost): boolean => post.author === agent && readProposal(post) !== undefined;
  const index = recent.findIndex((post) => post.hash === replyTo && isProposal(post));
  if (index < 0) return "notProposal";
  // Whatever came first closed the proposal.
  for (const post of recent.slice(index + 1)) {
    if (isProposal(post)) return "replaced";
    if (post.hash === answer.hash) break;
    if (post.author === answer.author && readChoice(post)?.replyTo === replyTo) return "answered";
  }
  return hasOpenProposal ? "replaced" : "closed";
}
