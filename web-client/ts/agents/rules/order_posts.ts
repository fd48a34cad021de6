/**
 * Reads the posts that make up an order: the agent's proposal, the user's choice and the agent's outcome. Both the
 * agent and the page that shows its cards need these functions.
 */
import { readContent } from "../../rules/content/read.js";
import { contentText } from "../../rules/content/text.js";
import type { JsonValue, Post } from "../../rules/types.js";
import { ORDER_STATUSES, type OrderStatus } from "./order.js";

/** The limits after which a proposal no longer accepts a "Yes". */
export const PROPOSAL_LIMITS: {
  /** How long a proposal stays open, in milliseconds. */
  readonly openMs: number;
  /** The maximum distance from a proposal to its "Yes", in posts, so that the receipt fits into one database row. */
  readonly posts: number;
} = { openMs: 86_400_000, posts: 20 };

/** An action with its terms. It is the data part of a post that asks for approval. */
export type Proposal = {
  /** The action's name in the agent's table of actions. */
  readonly action: string;
  /** The terms, which the action's schema validates. */
  readonly terms: JsonValue;
};

/** A user's answer to a proposal. */
export interface ProposalChoice {
  /** The hash of the post that it answers. */
  readonly replyTo: string;
  /** Whether the user approved. */
  readonly isYes: boolean;
}

/**
 * The data part of the post that reports how an order ended. A language model writes only text, so it cannot forge one.
 */
export type OrderOutcome = {
  /** The order's id. */
  readonly order: string;
  /** How the order ended. */
  readonly status: OrderStatus;
};

/** Parses a data part as a proposal, or returns `undefined`. Anyone can send such data, so check the post's author. */
export function parseProposal(data: unknown): Proposal | undefined {
  const { action, terms } = Object(data) as { action?: unknown; terms?: JsonValue };
  return typeof action === "string" && terms !== undefined ? { action, terms } : undefined;
}

/** Parses a data part as an outcome, or returns `undefined`. Anyone can send such data, so check the post's author. */
export function parseOutcome(data: unknown): OrderOutcome | undefined {
  const fields = Object(data) as { order?: unknown; status?: unknown };
  const status = ORDER_STATUSES.find((known) => known === fields.status);
  return typeof fields.order === "string" && status !== undefined ? { order: fields.order, status } : undefined;
}

/** Returns what a post proposes, or `undefined` if it is not a proposal. */
export function readProposal({ content }: Pick<Post, "content">): Proposal | undefined {
  return parseProposal(readContent(content).data[0]);
}

/**
 * Parses a reply whose whole text is "Yes" or "No", as a proposal card's buttons send it, and returns `undefined` for
 * any other post. A typed "Yes" does not count, because it does not say which post it answers.
 */
export function readChoice({ content }: Pick<Post, "content">): ProposalChoice | undefined {
  const text = contentText(content);
  const replyTo = readContent(content).context?.replyTo;
  return replyTo !== undefined && (text === "Yes" || text === "No") ? { replyTo, isYes: text === "Yes" } : undefined;
}
