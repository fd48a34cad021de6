/**
 * An agent's own code and the callers of its HTTP API must not reach each other's requests. So each request has an *owner*, `app` or
 * `http`. These functions make, withdraw and find one for a given owner. They validate the arguments, and the `Asker` does the rest in the
 * background.
 */
import { abortable, type ExtendedEndpoint, invalidOptions, optionCheck, sortable } from "@conclave/client/extension";
import type { Owner } from "../statements/rules/status.js";
import { deadlineOf } from "../statements/rules/times.js";
import { scan, timeIn } from "../tables/table.js";
import type { Asker } from "./asker.js";
import { tryToRead } from "./catching_up.js";
import type { Filter } from "./filter.js";
import type { ApprovalListing } from "./receipt_keeper.js";
import { storeOutcome } from "./reconciler.js";
import { type ApprovalResult, type AskedApproval, askedApprovalOf, resultOf, sourceOf } from "./result.js";
import { type Asked, idsOf, INDEX } from "./rules/asked.js";
import { withdrawal } from "./rules/planner.js";
import type { SendingParts } from "./sending.js";
import { parseKey } from "./subject.js";
import { type ApprovalOptions, Terms } from "./terms.js";

/** What these functions need. */
export interface AskingParts extends SendingParts {
  readonly asker: Asker;
}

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

export async function submitAs(
  parts: AskingParts,
  owner: Owner,
  to: unknown,
  options: ApprovalOptions,
): Promise<ApprovalResult | undefined> {
  const { endpoint, directory, sentRequests, asker } = parts;
  const terms = new Terms(endpoint, owner, to, options);
  const { signal } = options;
  signal?.throwIfAborted();
  endpoint.log.debug("approval requested", { key: terms.key, to: terms.to.join() });
  const sign = async (): Promise<Asked> => {
    await connected(endpoint, signal);
    // Another process may have asked meanwhile.
    const signed = (await sentRequests.find(terms.key)) ?? (await terms.sign(directory, signal));
    signal?.throwIfAborted();
    return signed;
  };
  const found = await abortable(sentRequests.findOrCreate(terms.key, terms, sign), signal);
  await terms.requireSame(found);
  endpoint.log.debug("approval stored", { ...idsOf(found), outcome: found.ending?.outcome.statement.payload.outcome });
  const asked = await abortable(asker.reconcileAndPost(terms.key), signal);
  return resultOf(sourceOf(parts), asked, found.ending !== undefined);
}

export async function withdrawAs(
  parts: AskingParts,
  owner: Owner,
  key: string,
  options: WithdrawOptions,
): Promise<ApprovalResult> {
  checkWithdraw(options);
  const { note = "" } = options;
  if (typeof note !== "string" || note.length > NOTE_LENGTH_MAX)
    throw invalidOptions(`\`note\` is a text of at most ${NOTE_LENGTH_MAX} characters`);
  const { endpoint, sentRequests, asker } = parts;
  const found = await sentRequests.getWhenCreated(owner, parseKey(key));
  if (found.ending === undefined)
    await tryToRead(endpoint, { asked: found, recipients: await sentRequests.recipientsOf(found) });
  // During the reading, the request may have ended, and a Durable Object may have deleted its records.
  if ((await sentRequests.getWhenCreated(owner, key)).ending === undefined) {
    const conclusion = withdrawal(found.request, await endpoint.checkedNow());
    await storeOutcome(parts, found, conclusion, (conclusion.outcome === "withdrawn" && note) || null);
  }
  const asked = await asker.reconcileAndPost(key);
  return resultOf(sourceOf(parts), asked, found.ending !== undefined) as ApprovalResult;
}

export async function findAs(
  parts: AskingParts,
  owners: readonly Owner[],
  key: string,
): Promise<AskedApproval | undefined> {
  const asked = await parts.sentRequests.findOwned(owners, parseKey(key));
  return asked && askedApprovalOf(parts, await expiredIfDue(parts, asked));
}

/** Lists the approvals of the owner `app` from the endpoint's key-value store, its *values*. It is for an agent without a receipt store. */
export async function* listOfValues(parts: AskingParts, filter: Filter): ApprovalListing {
  const { status, to, since, until } = filter;
  const index = status === "open" ? INDEX.open : to === undefined ? INDEX.all : INDEX.to(to);
  for await (const entry of scan(parts.endpoint, index, sortable(since))) {
    if (timeIn(entry) >= until) return;
    yield [entry.sortKey, filter.apply(await findAs(parts, ["app"], entry.target))];
  }
}

/** Expires an approval whose deadline has passed. After a restart, the background work may not have reached it yet. */
async function expiredIfDue({ endpoint, asker }: AskingParts, asked: Asked): Promise<Asked> {
  const isDue = asked.ending === undefined && (await endpoint.checkedNow()) > deadlineOf(asked.request);
  return isDue ? (await asker.reconcile(asked.request.statement.payload.key)).asked : asked;
}

/** Waits briefly for the connection, which brings the deployment's time. A request dated by a wrong clock could expire at once. */
async function connected(endpoint: ExtendedEndpoint, signal: AbortSignal | undefined): Promise<void> {
  if (endpoint.state.connection.state !== "connecting") return;
  await endpoint.clock.withDeadline({ ms: CONNECTING_MS_MAX }, signal, async (waiting) => {
    for await (const event of endpoint.events({ signal: waiting }))
      if (event.kind === "connection" && event.state !== "connecting") break;
  });
  signal?.throwIfAborted();
}
