/**
 * Writes the agent's posts about an order. None may have a warning, because the next order's receipt can include it.
 * Two harmless texts can earn one when they differ in direction, and a failure's message can quote anything, so each
 * post is checked as a whole.
 */
import type { Order } from "../../../agents/rules/order.js";
import type { OrderOutcome, Proposal } from "../../../agents/rules/order_posts.js";
import { withDisplay } from "../../../rules/display/history_display.js";
import type { Content, ContentPart, HistoryEntry } from "../../../rules/types.js";
import type { ApprovalWording, TermIssue } from "./wording.js";

const REASON_LENGTH_MAX = 500;
const ISSUES_MAX = 5;

const textPart = (text: string): ContentPart => ({ type: "text", text });

/** Returns whether a post with this content would have a warning, such as for hidden or look-alike characters. */
export function hasWarnings(content: Content): boolean {
  return withDisplay([{ content, position: 0 } as HistoryEntry], new Set()).some(({ marks }) => marks.length > 0);
}

/** Shortens a message from the app's code, and replaces any half of a surrogate pair, which a post cannot contain. */
export const toReason = (message: string): string =>
  message.slice(0, REASON_LENGTH_MAX).replace(/\p{Surrogate}/gu, "\ufffd");

/**
 * Returns a proposal's content, or `undefined` if it could be misread. Its first part states the terms, so that a
 * reader need not understand the data part.
 */
export function proposalPost(
  wording: ApprovalWording,
  description: string,
  proposal: Proposal,
  remark?: string,
): Content | undefined {
  const question = remark ? `${remark} ${wording.question}` : wording.question;
  const content: Content = [textPart(description), textPart(question), { type: "data", value: proposal }];
  const isOneLine = description.trim() !== "" && !/[\r\n]/.test(description);
  return isOneLine && !hasWarnings(content) ? content : undefined;
}

/** Returns the reply to a request with invalid terms. A schema's messages, and even its paths, can quote the input. */
export function invalidTermsReply(wording: ApprovalWording, issues: readonly TermIssue[]): string {
  const quoted = issues.slice(0, ISSUES_MAX).map(({ term, message }) => ({
    term: toReason(term),
    message: toReason(message),
  }));
  const reply = wording.invalidTerms(quoted);
  return hasWarnings([textPart(reply)]) ? wording.invalidTerms([]) : reply;
}

/** Returns the post that reports how an order ended. */
export function outcomePost(wording: ApprovalWording, order: Order): Content {
  const outcome: OrderOutcome = { order: order.id, status: order.status };
  const withOutcome = (text: string): Content => [textPart(text), { type: "data", value: outcome }];
  return statusPost(wording, order, [order.reason, wording.reasonWithheld], withOutcome);
}

/** Returns a post that says why an order is still in progress. */
export function noticePost(wording: ApprovalWording, order: Order, notice: "waiting" | "delayed"): Content {
  return statusPost(wording, order, [wording[notice]], (text) => [textPart(text)]);
}

/**
 * Returns the most informative post without a warning that has the order's status, its description and one of
 * `explanations`. The last resort is the status alone, which still quotes the "Yes".
 */
function statusPost(
  wording: ApprovalWording,
  { status, description }: Order,
  explanations: readonly string[],
  toContent: (text: string) => Content,
): Content {
  const label = wording.statuses[status];
  // A post takes its direction from its first letter, so a description that comes first is laid out as in the proposal.
  const headings = [`${label}: ${description}`, `${description}\n${label}`];
  const texts = explanations.flatMap((explanation) =>
    headings.map((heading) => (explanation === "" ? heading : `${heading}\n${explanation}`)),
  );
  return texts.map(toContent).find((content) => !hasWarnings(content)) ?? toContent(label);
}
