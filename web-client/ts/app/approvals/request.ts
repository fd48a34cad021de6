/**
 * The public functions with which an agent requests, withdraws, finds and lists approvals.
 *
 * They validate their arguments, and read or write `SentRequests`. The `Asker` does the rest in the background.
 * `endpoint.part(Asker)` creates it on first use, so each of these functions also resumes the open approvals after a restart.
 *
 * They act for the owner `app`, and so cannot reach a request that came over HTTP. The HTTP API calls their internal forms, such as `submitAs`.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { type Asked, idsOf, INDEX, type Owner } from "../../rules/approvals/asked.js";
import { withdrawal } from "../../rules/approvals/planner.js";
import { deadlineOf } from "../../rules/approvals/times.js";
import type { Party } from "../../rules/content/statement.js";
import { invalidOptions } from "../../rules/errors.js";
import { abortable } from "../../rules/util/abort.js";
import { optionCheck } from "../../rules/util/options.js";
import { sortable } from "../../rules/util/time.js";
import { scan, timeIn } from "../tables/table.js";
import type { Listing } from "./receipt_keeper.js";
import { Asker } from "./asker.js";
import { tryToRead } from "./catching_up.js";
import { Filter, type ListApprovalsOptions } from "./filter.js";
import { SentRequests } from "./sent_requests.js";
import { storeOutcome } from "./reconciler.js";
import { type ApprovalResult, type AskedApproval, askedApprovalOf, resultOf, sourceOf } from "./result.js";
import { parseKey } from "./subject.js";
import { type ApprovalOptions, Terms } from "./terms.js";

/** How long a new request waits for an endpoint that is connecting, to learn the deployment's time. */
const CONNECTING_MS_MAX = 5_000;

/** The longest note of a withdrawal, in UTF-16 code units. It fits the outcome's post however it is escaped. */
const NOTE_LENGTH_MAX = 4_000;

/** How to withdraw a request. */
export interface WithdrawOptions {
  /** Tells the addressees why, in up to 4,000 characters. The receipt has it too. */
  readonly note?: string | undefined;
}

const checkWithdraw = /* @__PURE__ */ optionCheck<WithdrawOptions>({ note: true });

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
  const result = await submitApproval(endpoint, to, options);
  if (result !== undefined) return result;
  return resultOf(
    sourceOf(endpoint),
    await endpoint.part(Asker).ended(options.key, options.signal),
    false,
  ) as ApprovalResult;
}

/**
 * Like {@link requestApproval}, but does not wait for a decision. Resolves with `undefined` if the request is open. It is then stored,
 * and the endpoint follows it while it is open. After a restart, any of the asker's functions resumes it, and so does `serve`.
 *
 * @throws the errors of {@link requestApproval}.
 */
export function submitApproval(
  endpoint: Endpoint,
  to: Party | readonly Party[],
  options: ApprovalOptions,
): Promise<ApprovalResult | undefined> {
  return submitAs(endpoint, "app", to, options);
}

/** @internal */
export async function submitAs(
  endpoint: Endpoint,
  owner: Owner,
  to: unknown,
  options: ApprovalOptions,
): Promise<ApprovalResult | undefined> {
  const terms = new Terms(endpoint, owner, to, options);
  const sentRequests = endpoint.part(SentRequests);
  const { signal } = options;
  signal?.throwIfAborted();
  endpoint.log.debug("approval requested", { key: terms.key, to: terms.to.join() });
  const sign = async (): Promise<Asked> => {
    // The other approvals resume even if this one is refused.
    endpoint.part(Asker);
    await connected(endpoint, signal);
    // Another process may have asked meanwhile. This read also queues behind the call by which `endpoint.now` learns the time.
    const signed = (await sentRequests.find(terms.key)) ?? (await terms.sign(signal));
    signal?.throwIfAborted();
    return signed;
  };
  // Before the asker resumes, which may end this approval.
  const found = await abortable(sentRequests.findOrCreate(terms.key, terms, sign), signal);
  const asker = endpoint.part(Asker);
  await terms.requireSame(found);
  endpoint.log.debug("approval stored", { ...idsOf(found), outcome: found.ending?.outcome.statement.payload.outcome });
  const asked = await abortable(asker.reconcileAndPost(terms.key), signal);
  return resultOf(sourceOf(endpoint), asked, found.ending !== undefined);
}

/**
 * Ends an open request, so that nobody can approve it any more. **Look at the result's `outcome`:** one that was stored first stands.
 * If this endpoint is still making the request, for example uploading its files, it waits for that. Unless it is offline, it also
 * reads the request's conversations first, for up to 10 seconds.
 *
 * @throws {@link client!ConclaveError ConclaveError} `not-found` if no approval has this key.
 */
export function withdrawApproval(
  endpoint: Endpoint,
  key: string,
  options: WithdrawOptions = {},
): Promise<ApprovalResult> {
  return withdrawAs(endpoint, "app", key, options);
}

/** @internal */
export async function withdrawAs(
  endpoint: Endpoint,
  owner: Owner,
  key: string,
  options: WithdrawOptions,
): Promise<ApprovalResult> {
  checkWithdraw(options);
  const { note = "" } = options;
  if (typeof note !== "string" || note.length > NOTE_LENGTH_MAX)
    throw invalidOptions(`\`note\` is a text of at most ${NOTE_LENGTH_MAX} characters`);
  const sentRequests = endpoint.part(SentRequests);
  const found = await sentRequests.getWhenCreated(owner, parseKey(key));
  if (found.ending === undefined)
    await tryToRead(endpoint, { asked: found, recipients: await sentRequests.recipientsOf(found) });
  // During the reading, the request may have ended, and an object may have deleted its values.
  if ((await sentRequests.getWhenCreated(owner, key)).ending === undefined) {
    const conclusion = withdrawal(found.request, endpoint.now());
    await storeOutcome(endpoint, found, conclusion, (conclusion.outcome === "withdrawn" && note) || null);
  }
  const asked = await endpoint.part(Asker).reconcileAndPost(key);
  return resultOf(sourceOf(endpoint), asked, found.ending !== undefined) as ApprovalResult;
}

/**
 * Returns the approval that has a key, as it stands in the store; `undefined` if there is none.
 *
 * @throws {@link client!ConclaveError ConclaveError} for an invalid key, or if the endpoint is closed.
 */
export function findApproval(endpoint: Endpoint, key: string): Promise<AskedApproval | undefined> {
  return endpoint.part(SentRequests).keeper?.find(["app"], key) ?? findAs(endpoint, ["app"], key);
}

/** @internal */
export async function findAs(
  endpoint: Endpoint,
  owners: readonly Owner[],
  key: string,
): Promise<AskedApproval | undefined> {
  endpoint.part(Asker);
  const asked = await endpoint.part(SentRequests).findOwned(owners, parseKey(key));
  return asked && askedApprovalOf(endpoint, await expiredIfDue(endpoint, asked));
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
  const listing = endpoint.part(SentRequests).keeper?.list(["app"], filter) ?? listOfValues(endpoint, filter);
  for await (const [, approval] of listing) if (approval) yield approval;
}

async function* listOfValues(endpoint: Endpoint, filter: Filter): Listing {
  const { status, to, since, until } = filter;
  endpoint.part(Asker);
  const index = status === "open" ? INDEX.open : to === undefined ? INDEX.all : INDEX.to(to);
  for await (const entry of scan(endpoint, index, sortable(since))) {
    if (timeIn(entry) >= until) return;
    yield [entry.sortKey, filter.apply(await findAs(endpoint, ["app"], entry.target))];
  }
}

/** Expires an approval whose deadline has passed. After a restart, the background work may not have reached it yet. */
async function expiredIfDue(endpoint: Endpoint, asked: Asked): Promise<Asked> {
  const isDue = asked.ending === undefined && endpoint.now() > deadlineOf(asked.request);
  return isDue ? (await endpoint.part(Asker).reconcile(asked.request.statement.payload.key)).asked : asked;
}

/** Waits briefly for the connection, which brings the deployment's time. A request dated by a wrong clock could expire at once. */
async function connected(endpoint: Endpoint, signal: AbortSignal | undefined): Promise<void> {
  if (endpoint.state.connection.state !== "connecting") return;
  await endpoint.clock.withDeadline({ ms: CONNECTING_MS_MAX }, signal, async (waiting) => {
    for await (const event of endpoint.events({ signal: waiting }))
      if (event.kind === "connection" && event.state !== "connecting") break;
  });
  signal?.throwIfAborted();
}
