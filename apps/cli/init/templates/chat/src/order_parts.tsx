// The components that an outcome card and the list of orders share.

import { hasReceipt, STATUS_LABELS, type OrderStatus } from "../worker/order_posts.ts";

export function StatusBadge({ status }: { status: OrderStatus }) {
  return (
    <span className="badge" data-status={status}>
      {STATUS_LABELS[status]}
    </span>
  );
}

/** A link that saves the receipt of the order `id`. It shows nothing if the order has no receipt. */
export function ReceiptLink({ id, status }: { id: string; status: OrderStatus }) {
  if (!hasReceipt(status)) return null;
  return (
    <a href={`/api/orders/receipt?order=${encodeURIComponent(id)}`} download>
      Save receipt
    </a>
  );
}
