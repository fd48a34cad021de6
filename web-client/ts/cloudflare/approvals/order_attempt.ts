/**
 * Makes one attempt to finish an order: store its receipt, and then run its action. Each step is stored, so the next
 * attempt resumes where this one stopped. Start at `attemptOrder`.
 */
import { isOrderPending, type Order } from "../../agents/rules/order.js";
import type { Proposal } from "../../agents/rules/order_posts.js";
import type { Endpoint } from "../../endpoint/endpoint.js";
import { internalsOf } from "../../endpoint/internals.js";
import { isAgent } from "../../rules/addresses.js";
import { withTimeout } from "../with_timeout.js";
import { isExpired, type OpenProposals } from "./open_proposals.js";
import type { OrderStore } from "./order_store.js";
import { createReceipt } from "./receipt.js";
import { ActionFailure, type ActionTable, resolveAction, type ResolvedAction } from "./rules/actions.js";
import { toReason } from "./rules/posts.js";
import { retryDeadline } from "./rules/retries.js";
import type { ApprovalWording } from "./rules/wording.js";

/** The timeout for every step but the action, so that a hanging schema or backend cannot keep the agent open. */
const STEP_MS_MAX = 60_000;

export const withStepTimeout = <T>(outer: AbortSignal, step: (signal: AbortSignal) => Promise<T>): Promise<T> =>
  withTimeout("a step of the order", STEP_MS_MAX, outer, step);

/** The app's actions and wording, and the stored state of its approvals. */
export interface ApprovalParts {
  readonly actions: ActionTable;
  readonly wording: ApprovalWording;
  readonly store: OrderStore;
  readonly proposals: OpenProposals;
}

/** What one step of an order needs from the open agent. */
export interface OrderStep extends ApprovalParts {
  readonly endpoint: Endpoint;
  readonly signal: AbortSignal;
}

/** Rejects if the attempt fails in a way that the next one may not. */
export async function attemptOrder(id: string, step: OrderStep): Promise<void> {
  const { actions, store, signal: closing } = step;
  const order = store.get(id);
  if (order === undefined || !isOrderPending(order.status)) return;
  // Check the deadline first, so that it also ends an order whose schema or `describe` throws.
  if (Date.now() >= retryDeadline(order)) return abandon(step, order, "timedOut");
  const action = await withStepTimeout(closing, () => resolveAction(actions, JSON.parse(order.proposal) as Proposal));
  if (action.kind !== "valid" || action.description !== order.description) return abandon(step, order, "changed");
  if (order.status === "approved") await withStepTimeout(closing, (signal) => storeReceipt(order, { ...step, signal }));
  // Read the order again, because its user may have been erased in the meantime.
  if (store.get(id)?.status === "running") await runAction(store, order, action, closing);
}

/** Ends an order without a result. Once it is running, an earlier attempt may have taken effect. */
function abandon({ store, wording }: ApprovalParts, { id, status }: Order, why: "timedOut" | "changed"): void {
  if (status === "approved") store.finish(id, "cancelled", wording[why]);
  else store.finish(id, "unknown", wording[`${why}WhileRunning`]);
}

/** Stores the receipt, which marks the order as running, or cancels the order if the receipt is unusable. */
async function storeReceipt(order: Order, { store, proposals, wording, endpoint, signal }: OrderStep) {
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
  // Opening a proposal under the order's id makes `postOutcome` repeat the proposal in place of the outcome. That must
  // not replace one that the user has asked for since.
  const newer = proposals.get(user, conversation);
  if (verdict.kind === "spoiled" && (newer === undefined || isExpired(newer))) proposals.open(user, conversation, id);
}

async function runAction(store: OrderStore, { id, user }: Order, action: ResolvedAction, closing: AbortSignal) {
  try {
    await withTimeout("the action", action.timeoutMs, closing, (signal) => action.run({ user, key: id, signal }));
    store.finish(id, "done");
  } catch (error) {
    if (!(error instanceof ActionFailure)) throw error;
    store.finish(id, "failed", toReason(error.message));
  }
}
