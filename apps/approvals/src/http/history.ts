/** A user's new device lacks her earlier approvals. This file reads a page of their receipts, once `routeApprovals` has authenticated her. */
import { ConclaveError, type UserAddress } from "@conclave/client";
import { type Answer, failure } from "@conclave/client/extension";
import { ENTRIES_MAX } from "../deciding/rules/history_page.js";
import type { ReceiptStore } from "../receipt_store/receipt_store.js";
import { receiptIn } from "../receipt_store/rows.js";
import { hasReceipt } from "../receipt_store/rules/stage.js";
import type { ReceiptWithFiles } from "../statements/rules/entry.js";
import { parseCursor } from "./rules/call.js";

/** A cursor is only a place in the user's own list, so another user's cursor shows her nothing of his. */
export function historyOf(store: ReceiptStore, user: UserAddress, after: string | undefined): Answer {
  const entries: ReceiptWithFiles[] = [];
  const { registryKey } = store;
  let last: string | undefined;
  try {
    for (const row of store.scan({ of: { to: user }, after: parseCursor(after), newestFirst: true })) {
      if (!hasReceipt(row.stage)) continue;
      // A deployment that has started again without its data has signed it. Every device would refuse it, at every visit.
      if (registryKey !== undefined && receiptIn(row).registryKey !== registryKey) continue;
      if (entries.length === ENTRIES_MAX) return { status: 200, body: { entries, next: last } };
      entries.push({ receipt: row.text, files: row.files });
      last = row.position;
    }
    return { status: 200, body: { entries, next: null } };
  } catch (thrown) {
    if (thrown instanceof ConclaveError) return failure(thrown);
    throw thrown;
  }
}
