/** A user's new device lacks her earlier approvals. This file reads a page of their receipts, once `routeApprovals` has authenticated her. */
import { ENTRIES_MAX } from "../../../rules/approvals/history_page.js";
import { ConclaveError } from "../../../rules/errors.js";
import { type Answer, failure } from "../../../rules/http/answer.js";
import { parseCursor } from "../../../rules/http/call.js";
import type { ReceiptWithFiles } from "../../../rules/receipts/entry.js";
import { hasReceipt } from "../../../rules/receipts/stage.js";
import type { UserAddress } from "../../../rules/types.js";
import type { ReceiptStore } from "./receipt_store.js";

/** A cursor is only a place in the user's own list, so another user's cursor shows her nothing of his. */
export function historyOf(store: ReceiptStore, user: UserAddress, after: string | undefined): Answer {
  const entries: ReceiptWithFiles[] = [];
  let last: string | undefined;
  try {
    for (const row of store.scan({ of: { to: user }, after: parseCursor(after), newestFirst: true })) {
      if (!hasReceipt(row.stage)) continue;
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
