/**
 * An agent's store can be lost or full, and its receipts must outlive it. So an agent in a Durable Object keeps its ended approvals in a
 * second store, behind this interface. A request's *owner* is who made it: the agent's own code, or a caller over HTTP.
 */
import type { Owner } from "../statements/rules/status.js";
import type { Filter } from "./filter.js";
import type { AskedApproval, ResultSource } from "./result.js";
import type { Asked } from "./rules/asked.js";

/**
 * Approvals, each with its pagination cursor. One of another owner, status or addressee comes as `undefined`, so that the caller
 * can limit how many are read.
 */
export type ApprovalListing = AsyncIterableIterator<[cursor: string, approval: AskedApproval | undefined]>;

export interface ReceiptKeeper extends ResultSource {
  /** Returns the approval that has ended with this key, also if it was asked by an earlier agent of this object, since replaced. */
  findEnded(key: string): Promise<Asked | undefined>;
  /** @throws `idempotency-conflict` if `owner` may not ask with this key, although no approval has ended with it. */
  requireFree(owner: Owner, key: string): Promise<void>;
  /** Records a new request, and then lets `store` write it to the agent's own store. */
  add(asked: Asked, store: () => Promise<Asked>): Promise<Asked>;
  find(owners: readonly Owner[], key: string): Promise<AskedApproval | undefined>;
  /** `after` is a cursor of an earlier listing. */
  list(owners: readonly Owner[], filter: Filter, after?: string): ApprovalListing;
}
