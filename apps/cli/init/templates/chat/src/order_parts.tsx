// The components that an outcome card and the list of orders share.

import type { OrderStatus } from "@conclave/client/app";
import { STATUS_LABELS } from "../worker/wording.ts";

export function StatusBadge({ status }: { status: OrderStatus }) {
  return (
    <span className="badge" data-status={status}>
      {STATUS_LABELS[status]}
    </span>
  );
}

/** A link that saves the receipt of the order `id`. */
export function ReceiptLink({ id }: { id: string }) {
  return (
    <a href={`/api/orders/receipt?order=${encodeURIComponent(id)}`} download>
      Save receipt
    </a>
  );
}
