// The posts that make up an order: the assistant's proposal, the user's choice and the assistant's outcome. The page
// imports this file too, so it must not depend on the Worker.

import { type Content, contentText, type JsonValue, type Post, readContent } from "@conclave/client";

/** How long a proposal stays open for an answer. */
export const OPEN_MS = 86_400_000;

/** The reply to a typed "yes" or "no", which does not identify a proposal and so cannot answer one. */
export const PRESS_A_BUTTON = "A typed reply does not count. To answer, press a button on the card.";

/** An action from worker/actions.ts, with its terms. */
export type Proposal = { action: string; terms: JsonValue };

/** A press of the Yes or No button on a proposal card. */
export interface ProposalChoice {
  /** The hash of the proposal. */
  replyTo: string;
  isYes: boolean;
}

/**
 * The label of each status that an order can have. An order is `approved` until its receipt is stored, and then
 * `running`. The other statuses are final. A `cancelled` order never ran.
 */
export const STATUS_LABELS = {
  approved: "In progress",
  running: "In progress",
  done: "Done",
  failed: "Failed",
  unknown: "Outcome unknown",
  cancelled: "Cancelled",
};

export type OrderStatus = keyof typeof STATUS_LABELS;

export const isPending = (status: OrderStatus) => status === "approved" || status === "running";
export const hasReceipt = (status: OrderStatus) => status !== "approved" && status !== "cancelled";

/** An order as its user sees it. */
export type OrderSummary = {
  /** The hash of the user's "Yes". */
  id: string;
  /** The terms, as the proposal stated them. */
  description: string;
  /** When the assistant received the "Yes", in milliseconds since the epoch. */
  approvedAt: number;
  status: OrderStatus;
  /** An explanation of the status, or an empty string. */
  reason: string;
};

/** Up to one page of a user's orders, newest first. */
export interface OrderPage {
  orders: OrderSummary[];
  hasMore: boolean;
}

/** The data part of an outcome. A language model writes only text, so it cannot forge one. */
export type OrderOutcome = { order: string; status: OrderStatus };

const textPart = (text: string) => ({ type: "text", text }) as const;

/** Returns a proposal's content. Its first part states the terms, so a reader need not understand the data part. */
export function proposalPost(description: string, proposal: Proposal, remark?: string): Content {
  const question = [remark, "Shall I go ahead? A Yes is final."].filter(Boolean).join(" ");
  return [textPart(description), textPart(question), { type: "data", value: proposal }];
}

export function delayPost({ description, status }: OrderSummary): Content {
  const promise = "This is taking longer than usual. I will keep trying for up to an hour, and post the outcome here.";
  return [textPart(`${STATUS_LABELS[status]}: ${description}`), textPart(promise)];
}

export function outcomePost({ id, description, status, reason }: OrderSummary): Content {
  const text = `${STATUS_LABELS[status]}: ${description}\n${reason}`.trim();
  return [textPart(text), { type: "data", value: { order: id, status } }];
}

/** Parses a data part of one of the assistant's posts, and returns `undefined` unless it is a proposal. */
export function parseProposal(data: unknown): Proposal | undefined {
  const { action, terms } = Object(data);
  return typeof action === "string" && terms !== undefined ? { action, terms } : undefined;
}

/** Parses a data part of one of the assistant's posts, and returns `undefined` unless it is an outcome. */
export function parseOutcome(data: unknown): OrderOutcome | undefined {
  const { order, status } = Object(data);
  return typeof order === "string" && Object.hasOwn(STATUS_LABELS, status) ? { order, status } : undefined;
}

/** Returns what one of the assistant's posts proposes, or `undefined` if the post is not a proposal. */
export const readProposal = ({ content }: Pick<Post, "content">) => parseProposal(readContent(content).data[0]);

/**
 * Parses the post sent by a proposal card's button, and returns `undefined` for any other post. A typed "Yes" does not
 * count, because it has no `replyTo`.
 */
export function readChoice({ content }: Post): ProposalChoice | undefined {
  const text = contentText(content);
  const replyTo = readContent(content).context?.replyTo;
  return replyTo && (text === "Yes" || text === "No") ? { replyTo, isYes: text === "Yes" } : undefined;
}
