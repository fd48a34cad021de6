/**
 * An agent needs a person's or another program's consent before it acts. These public functions request, withdraw, find and list approvals.
 * They act for the agent's own code, the *owner* `app`, and so cannot reach a request that came over HTTP. `owned_requests.ts` does the
 * work.
 */
import type { Endpoint } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { approvalPartsOf } from "../parts.js";
import { Filter, type ListApprovalsOptions } from "./filter.js";
import { findAs, listOfValues, submitAs, withdrawAs, type WithdrawOptions } from "./owned_requests.js";
import { type ApprovalResult, type AskedApproval, resultOf, sourceOf } from "./result.js";
import type { ApprovalOptions } from "./terms.js";

/**
 * Asks one or several users, on all their devices, or programs for approval. Resolves when the request has ended.
 *
 * After a restart, call it again with the same key: it resumes, or resolves with the stored result. Only `expiresAt` and `causedBy` may differ then.
 * Files are compared by name, type and bytes, so do not write the current time into a file that you generate.
 *
 * - You cannot ask your own user, or a single device of a user. A user who has never opened the app gets the request on the first
 *   device. An agent's name must be registered.
 * - The addressees see each other's user ids. At the end they also get the decisions that counted, with their notes and edits, and
 *   so does every reader of the receipt.
 * - A decision counts when this endpoint reads it. If the endpoint stays closed until after `expiresAt`, the request expires, even
 *   if somebody approved in time.
 * - An endpoint that was away first reads the waiting decisions, for up to 10 seconds. If one of them is a rejection, the request is
 *   rejected.
 *
 * @example
 * ```ts
 * const team = ["user:ann", "user:ben", "user:cem"] as const;
 * const { outcome } = await requestApproval(shop, team, { key: "refund-7", text: "Refund 400 EUR?", need: 2 });
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} for an invalid argument, `idempotency-conflict` if the key was used for
 * another request, and `resource-exhausted` if its causer has 100 open requests of this agent, or an addressee has 1,000.
 * Also the errors of `attach` and `isRegistered`, the final ones of `send` and `listDevices` if no device was
 * reached, the failure that ends the endpoint, or the signal's reason.
 */
export async function requestApproval(
  endpoint: Endpoint,
  to: Party | readonly Party[],
  options: ApprovalOptions,
): Promise<ApprovalResult> {
  const parts = approvalPartsOf(endpoint);
  const result = await submitAs(parts, "app", to, options);
  if (result !== undefined) return result;
  return resultOf(sourceOf(parts), await parts.asker.ended(options.key, options.signal), false) as ApprovalResult;
}

/**
 * Like {@link requestApproval}, but does not wait for a decision. Resolves with `undefined` if the request is open. It is then stored,
 * and the endpoint follows it while it is open. After a restart, any function of this package resumes it, such as {@link startApprovals}.
 *
 * @throws the errors of {@link requestApproval}.
 */
export async function submitApproval(
  endpoint: Endpoint,
  to: Party | readonly Party[],
  options: ApprovalOptions,
): Promise<ApprovalResult | undefined> {
  return submitAs(approvalPartsOf(endpoint), "app", to, options);
}

/**
 * Ends an open request, so that nobody can approve it any more. **Look at the result's `outcome`:** one that was stored first stands.
 * If this endpoint is still making the request, for example uploading its files, it waits for that. Unless it is offline, it also
 * reads the request's conversations first, for up to 10 seconds.
 *
 * @throws {@link client!ConclaveError ConclaveError} `not-found` if no approval has this key.
 */
export async function withdrawApproval(
  endpoint: Endpoint,
  key: string,
  options: WithdrawOptions = {},
): Promise<ApprovalResult> {
  return withdrawAs(approvalPartsOf(endpoint), "app", key, options);
}

/**
 * Returns the approval that has a key, as it stands in the store; `undefined` if there is none.
 *
 * @throws {@link client!ConclaveError ConclaveError} for an invalid key, or if the endpoint is closed.
 */
export async function findApproval(endpoint: Endpoint, key: string): Promise<AskedApproval | undefined> {
  const parts = approvalPartsOf(endpoint);
  return parts.sentRequests.keeper?.find(["app"], key) ?? findAs(parts, ["app"], key);
}

/**
 * Iterates over the approvals that this endpoint has asked for, oldest first. It reads only those between `since` and `until`.
 * With the `status` `open` it reads only open ones, and otherwise with `to` only that addressee's.
 *
 * @example
 * ```ts
 * for await (const { key, askedAt } of listApprovals(shop, { status: "open" })) console.log(key, new Date(askedAt));
 * ```
 *
 * Iterating throws {@link client!ConclaveError ConclaveError} for an invalid option, or if the endpoint is closed.
 */
export async function* listApprovals(
  endpoint: Endpoint,
  options: ListApprovalsOptions = {},
): AsyncIterableIterator<AskedApproval> {
  const filter = new Filter(options);
  const parts = approvalPartsOf(endpoint);
  const listing = parts.sentRequests.keeper?.list(["app"], filter) ?? listOfValues(parts, filter);
  for await (const [, approval] of listing) if (approval) yield approval;
}
