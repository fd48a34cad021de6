/**
 * When a user is erased, an `AgentObject` deletes her conversations. An `ApprovalAgent` has more of her: her open requests, the posts that
 * wait for her, and her receipts. The requests must end before her conversations go, and the receipts go last. This file keeps that order.
 */
import type { Erased, Erasure, ErasureShare } from "@conclave/client/extension";
import { releaseUser, withdrawAllOf } from "../asking/erasure.js";
import type { ApprovalParts } from "../parts.js";
import type { ReceiptStore } from "../receipt_store/receipt_store.js";
import { hashOfKey } from "../receipt_store/rows.js";
import type { PostBudget } from "./post_budget.js";

/** How many receipts one call deletes. */
const ERASED_AT_ONCE = 500;

/** What one call has erased. The last call lists the keys of the approvals that the user shares with others. */
interface ErasedWithApprovals extends Erased {
  readonly withdrawn: number;
  readonly receipts: number;
  readonly kept: readonly string[];
}

export class ApprovalEraser {
  readonly #parts: ApprovalParts;
  readonly #store: ReceiptStore;
  readonly #budget: PostBudget;

  constructor(parts: ApprovalParts, store: ReceiptStore, budget: PostBudget) {
    this.#parts = parts;
    this.#store = store;
    this.#budget = budget;
  }

  /** @throws `delivery-pending` while `onApproval` has not finished with one of her requests. */
  async erase(erasure: Erasure, eraseRest: (share: ErasureShare) => Promise<Erased>): Promise<ErasedWithApprovals> {
    const { user } = erasure;
    const nothing = { isDone: false, withdrawn: 0, conversations: 0, receipts: 0, kept: [] };
    const withdrawn = await withdrawAllOf(this.#parts, user);
    if (withdrawn > 0) return { ...nothing, withdrawn };
    await releaseUser(this.#parts, user);
    const { conversations, isDone } = await eraseRest({
      clear: (to) => this.#parts.outbox.clear(to),
      knowsUser: () => !this.#store.scan({ of: { to: user } }).next().done,
    });
    if (!isDone) return { ...nothing, conversations };
    this.#budget.forgetDevicesOf(user);
    const { receipts, kept } = await this.#eraseReceipts(erasure);
    const isOver = receipts < ERASED_AT_ONCE;
    return { ...nothing, isDone: isOver, conversations, receipts, kept: isOver ? kept : [] };
  }

  /** A team's receipt stays, because it is other people's evidence too. */
  async #eraseReceipts({ user, receipts: withReceipts }: Erasure) {
    const kept: string[] = [];
    let receipts = 0;
    for (const { key, to } of this.#store.scan({ of: { to: user } })) {
      if (to.length > 1) kept.push(key);
      // Only a request that the app has made during this call is still in the agent's own store.
      if (to.length > 1 || !withReceipts || (await this.#parts.sentRequests.has(key))) continue;
      this.#store.erase(await hashOfKey(key), key);
      if ((receipts += 1) === ERASED_AT_ONCE) break;
    }
    return { receipts, kept };
  }
}
