/** Defines an order, which is a proposal that a user has approved, and the statuses that it passes through. */
import type { Address, UserAddress } from "../../rules/types.js";

export const ORDER_STATUSES = ["approved", "running", "done", "failed", "unknown", "cancelled"] as const;

/**
 * The status of an order. It is `approved` until its receipt is stored, and then `running`. The other statuses are
 * final. A `cancelled` order never ran, and an `unknown` one may have.
 */
export type OrderStatus = "approved" | "running" | "done" | "failed" | "unknown" | "cancelled";

/** An order as its user sees it. */
export interface OrderSummary {
  /** The hash of the user's "Yes". */
  readonly id: string;
  /** The terms, as the proposal stated them. */
  readonly description: string;
  /**
   * When the agent received the "Yes", in milliseconds since the epoch. It is 0 for an order from version 0.7.0, which
   * stored no date.
   */
  readonly approvedAt: number;
  /** How far the order has got, or how it ended. */
  readonly status: OrderStatus;
  /** An explanation of the status, or an empty string. */
  readonly reason: string;
  /** Whether the order has a receipt that its user can save. */
  readonly hasReceipt: boolean;
}

/** One page of a user's orders. */
export interface OrderPage {
  /** Up to ten orders, newest first. */
  readonly orders: OrderSummary[];
  /** Whether the user has older orders. */
  readonly hasMore: boolean;
}

/** Everything that is stored about an order, except for its receipt. */
export interface Order extends Omit<OrderSummary, "hasReceipt"> {
  readonly user: UserAddress;
  /** The conversation in which it was approved. Empty for an order from version 0.7.0. */
  readonly conversation: Address;
  /** The proposal's data part, as JSON. */
  readonly proposal: string;
  readonly proposalPosition: number;
  readonly yesPosition: number;
}

/** Returns whether an order is still in progress. */
export const isOrderPending = (status: OrderStatus): boolean => status === "approved" || status === "running";
