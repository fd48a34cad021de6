/** Lists the texts that an app supplies for its approvals. The package has none of its own. */
import type { OrderStatus } from "../../../agents/rules/order.js";
import { invalidOptionsError } from "../../../rules/errors.js";

/** A problem that an action's schema found in a proposal's terms. */
export interface TermIssue {
  /** The term's path, such as `euros` or `address.city`. It is empty if the problem concerns the terms as a whole. */
  readonly term: string;
  /** The schema's message. */
  readonly message: string;
}

/** Everything that {@link Approvals} says to users. The starter's `worker/wording.ts` has an English version. */
export interface ApprovalWording {
  /** The label of each status. An outcome or a notice shows it with the action's description. */
  readonly statuses: Readonly<Record<OrderStatus, string>>;
  /** The question below a proposal's terms. */
  readonly question: string;
  /** The reply to a "No". */
  readonly declined: string;
  /** The notice that an order has to wait for others to finish. */
  readonly waiting: string;
  /** The notice that an order is being retried. */
  readonly delayed: string;
  /** The remark on a proposal that is repeated, because another post would have put a warning on its receipt. */
  readonly proposedAgain: string;
  /** Replaces a failure's message in the outcome, if that message would give the post a warning. */
  readonly reasonWithheld: string;

  /** The request came from a program, not from a user's device. */
  readonly notUser: string;
  /** The request or the "Yes" was posted in a group. */
  readonly notDirect: string;
  /** The table has no such action, or its terms cannot be stored as JSON. */
  readonly unavailable: string;
  /** The terms do not match the schema. `issues` is empty if quoting them would give the reply a warning. */
  invalidTerms(issues: readonly TermIssue[]): string;
  /** The description is not one line of text, or would give the proposal a warning. */
  readonly misleading: string;

  /** The answer does not reply to one of the agent's recent proposals. */
  readonly notProposal: string;
  /** The proposal has been answered before. */
  readonly answered: string;
  /** The agent has made a newer proposal. */
  readonly replaced: string;
  /** The proposal is more than a day old. */
  readonly expired: string;
  /** The agent no longer has the proposal, for example because it crashed while it was declining an answer. */
  readonly closed: string;
  /** A deploy has changed the action's description or schema since the proposal, and the action has not run. */
  readonly changed: string;
  /** The "Yes" was certified before the proposal. */
  readonly overtaken: string;
  /** The "Yes" is more than 20 posts after the proposal. */
  readonly tooDistant: string;
  /** The user already has three orders in progress. */
  readonly tooManyOrders: string;
  /** The agent already has 1,000 unfinished orders. */
  readonly busy: string;

  /** The order is cancelled, because the user's device or the agent is retired or suspended. */
  readonly retired: string;
  /** The order is cancelled, because its receipt is invalid or has a warning. */
  readonly unreliable: string;
  /** The order is cancelled, because its receipt could not be created within an hour. */
  readonly timedOut: string;
  /** The outcome is unknown, because the action has not finished within an hour. */
  readonly timedOutWhileRunning: string;
  /** The outcome is unknown, because a deploy has changed the action between two attempts. */
  readonly changedWhileRunning: string;
  /** The outcome is unknown, because the order was restored from a backup that was made before it finished. */
  readonly restored: string;
}

/** The name of one of the fixed texts. */
export type TextName = Exclude<keyof ApprovalWording, "statuses" | "invalidTerms">;

const TYPES: Readonly<Record<keyof ApprovalWording, "string" | "object" | "function">> = {
  statuses: "object",
  question: "string",
  declined: "string",
  waiting: "string",
  delayed: "string",
  proposedAgain: "string",
  reasonWithheld: "string",
  notUser: "string",
  notDirect: "string",
  unavailable: "string",
  invalidTerms: "function",
  misleading: "string",
  notProposal: "string",
  answered: "string",
  replaced: "string",
  expired: "string",
  closed: "string",
  changed: "string",
  overtaken: "string",
  tooDistant: "string",
  tooManyOrders: "string",
  busy: "string",
  retired: "string",
  unreliable: "string",
  timedOut: "string",
  timedOutWhileRunning: "string",
  changedWhileRunning: "string",
  restored: "string",
};

/**
 * Checks that `wording` is complete, because a missing text would leave a user without a reply.
 *
 * @throws `invalid-options`
 */
export function checkWording(wording: unknown): void {
  const given = Object(wording) as Record<string, unknown>;
  const missing = Object.entries(TYPES).filter(([name, type]) => typeof given[name] !== type || !given[name]);
  if (missing.length > 0) throw invalidOptionsError(`\`wording\` lacks ${missing.map(([name]) => name).join(", ")}`);
}
