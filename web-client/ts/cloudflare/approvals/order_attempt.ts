/**
 * Makes one attempt to finish an order: store its receipt, and then run its action. Each step is stored, so the next
 * attempt resumes where this one stopped. Start at `attemptOrder`.
 */
import { isOrderPending, type Order } from "../../agents/rules/order.js";
import type { Proposal } from "../../agents/rules/order_posts.js";
import type { Endpoint } from "../../endpoint/endpoint.js";
import { isAgent } from "../../rules/addresses.js";
import { abortable } from "../../rules/util/abort.js";
import { withDeadline } from "../../time/timer.js";
import { isExpired, type OpenProposals } from "./open_proposals.js";
import type { OrderStore } from "./order_store.js";
import { createReceipt } from "./receipt.js";
import { ActionFailure, type ActionTable, resolveAction, type ResolvedAction } from "./rules/actions.js";
import { toReason } from "./rules/posts.js";
import { retryDeadline } from "./rules/retries.js";
import type { ApprovalWording } from "./rules/wording.js";

/** The timeout for one call of an action. It is short because other orders may be waiting for their turn. */
const RUN_MS_MAX = 10_000;

/** The app's actions and wording, and the stored state of its approvals. */
export interface ApprovalParts {
  readonly actions: ActionTable;
  readonly wording: ApprovalWording;
  readonly store: OrderStore;
  readonly proposals: OpenProposals;
}

/** Rejects if the attempt fails in a way that the next one may not. */
export async function attemptOrder(
  parts: ApprovalParts,
  id: string,
  endpoint: Endpoint,
  signal: AbortSignal,
): Promise<void> {
  const { store, actions } = parts;
  const order = store.get(id);
  if (order === undefined || !isOrderPending(order.status)) return;
  // Check the deadline first, so that it also ends an order whose schema or `describe` throws.
  if (Date.now() >= retryDeadline(order)) return abandon(parts, order, "timedOut");
  const action = await resolveAction(actions, JSON.parse(order.proposal) as Proposal);
  signal.throwIfAborted();
  if (action.kind !== "valid" || action.description !== order.description) return abandon(parts, order, "changed");
  if (order.status === "approved") await storeReceipt(parts, order, endpoint, signal);
  // Read the order again, because its user may have been erased in the meantime.
  if (store.get(id)?.status === "running") await runAction(store, order, action, signal);
}

/** Ends an order without a result. Once it is running, an earlier attempt may have taken effect. */
function abandon({ store, wording }: ApprovalParts, { id, status }: Order, why: "timedOut" | "changed"): void {
  if (status === "approved") store.finish(id, "cancelled", wording[why]);
  else store.finish(id, "unknown", wording[`${why}WhileRunning`]);
}

/** Stores the receipt, which marks the order as running, or cancels the order if the receipt is unusable. */
async function storeReceipt(parts: ApprovalParts, order: Order, endpoint: Endpoint, signal: AbortSignal) {
  const { store, proposals, wording } = parts;
  const { id, user, conversation } = order;
  // Version 0.8.0 of the starter accepted orders in groups.
  if (!isAgent(conversation)) return store.finish(id, "cancelled", wording.notDirect);
  const receipt = await createReceipt(endpoint, order, signal);
  signal.throwIfAborted();
  if (receipt === undefined || store.get(id) === undefined) return;
  const { file, verdict } = receipt;
  if (verdict.kind === "usable") return store.start(id, file);

  endpoint.log.warn("receipt unusable", { order: id, problems: verdict.problems.join() });
  store.finish(id, "cancelled", verdict.kind === "retired" ? wording.retired : wording.unreliable);
  // Opening a proposal under the order's id makes `OrderPoster` repeat the proposal in place of the outcome. That must
  // not replace one that the user has asked for since.
  const newer = proposals.get(user, conversation);
  if (verdict.kind === "spoiled" && (newer === undefined || isExpired(newer))) proposals.open(user, conversation, id);
}

async function runAction(store: OrderStore, { id, user }: Order, action: ResolvedAction, outer: AbortSignal) {
  const late = () => new DOMException(`the action took longer than ${RUN_MS_MAX / 1000} s`, "TimeoutError");
  try {
    // Stop waiting at the timeout even if the action ignores its signal.
    await withDeadline({ ms: RUN_MS_MAX, late }, outer, (signal) =>
      abortable(action.run({ user, key: id, signal }), signal),
    );
    store.finish(id, "done");
  } catch (error) {
    if (!(error instanceof ActionFailure)) throw error;
    store.finish(id, "failed", toReason(error.message));
  }
}
