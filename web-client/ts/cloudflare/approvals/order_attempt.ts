/**
 * Makes one attempt to finish an order: store its receipt, and then run its action. Each step is stored, so the next
 * attempt resumes where this one stopped. Start at `attemptOrder`.
 */
import { isOrderPending, type Order } from "../../agents/rules/order.js";
import type { Proposal } from "../../agents/rules/order_posts.js";
import type { Endpoint } from "../../endpoint/endpoint.js";
import { internalsOf } from "../../endpoint/internals.js";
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

/** The timeout for every step but the action, so that a hanging schema or backend cannot keep the agent open. */
const STEP_MS_MAX = 60_000;

export function withStepTimeout<T>(closing: AbortSignal, step: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const late = () => new Error(`a step of the order took longer than ${STEP_MS_MAX / 1000} s`);
  return withDeadline({ ms: STEP_MS_MAX, late }, closing, (signal) => abortable(step(signal), signal));
}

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
  closing: AbortSignal,
): Promise<void> {
  const { store } = parts;
  const order = store.get(id);
  if (order === undefined || !isOrderPending(order.status)) return;
  // Check the deadline first, so that it also ends an order whose schema or `describe` throws.
  if (Date.now() >= retryDeadline(order)) return abandon(parts, order, "timedOut");
  const action = await withStepTimeout(closing, () =>
    resolveAction(parts.actions, JSON.parse(order.proposal) as Proposal),
  );
  if (action.kind !== "valid" || action.description !== order.description) return abandon(parts, order, "changed");
  if (order.status === "approved")
    await withStepTimeout(closing, (signal) => storeReceipt(parts, order, endpoint, signal));
  // Read the order again, because its user may have been erased in the meantime.
  if (store.get(id)?.status === "running") await runAction(store, order, action, closing);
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

  internalsOf(endpoint).log.warn("receipt unusable", { order: id, problems: verdict.problems.join() });
  store.finish(id, "cancelled", verdict.kind === "retired" ? wording.retired : wording.unreliable);
  // Opening a proposal under the order's id makes `OrderPoster` repeat the proposal in place of the outcome. That must
  // not replace one that the user has asked for since.
  const newer = proposals.get(user, conversation);
  if (verdict.kind === "spoiled" && (newer === undefined || isExpired(newer))) proposals.open(user, conversation, id);
}

async function runAction(store: OrderStore, { id, user }: Order, action: ResolvedAction, closing: AbortSignal) {
  const ms = action.timeoutMs;
  const late = () => new DOMException(`the action took longer than ${ms / 1000} s`, "TimeoutError");
  try {
    // Stop waiting at the timeout even if the action ignores its signal.
    await withDeadline({ ms, late }, closing, (signal) => abortable(action.run({ user, key: id, signal }), signal));
    store.finish(id, "done");
  } catch (error) {
    if (!(error instanceof ActionFailure)) throw error;
    store.finish(id, "failed", toReason(error.message));
  }
}
