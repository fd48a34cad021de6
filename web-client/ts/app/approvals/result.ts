/** What an asker gets at the end of an approval. */
import { idOf } from "../../rules/users/principal.js";
import type { ApprovalOutcome } from "../../rules/content/read.js";
import type { Endpoint } from "../../endpoint/index.js";
import { ConclaveError } from "../../rules/errors.js";
import { makeReceipt } from "../receipt/make.js";
import type { AgentAddress, JsonValue, UserAddress } from "../../rules/types.js";
import { userOf } from "../users/devices.js";
import type { Choice, StoredApproval } from "../../rules/approvals/inquiry.js";
import type { LedgerEntry } from "./ledger.js";

/** How long a receipt waits for the device to sign the outcome. */
const OUTCOME_WAIT_MS = 10_000;

/** How a request for approval has ended. Every call with its key gets the same. */
export interface ApprovalResult {
  /** Who was asked. */
  readonly to: AgentAddress | UserAddress;
  readonly key: string;
  readonly text: string;
  readonly input: JsonValue | undefined;
  readonly outcome: ApprovalOutcome;
  /** Who has decided: the same as `to`. `undefined` if the request has expired. */
  readonly by: AgentAddress | UserAddress | undefined;
  /** The device, or the program, that has signed the decision. */
  readonly device: AgentAddress | undefined;
  /** Why the request was rejected, in the other side's words. Show it with `markHidden`. */
  readonly reason: string | undefined;
  /**
   * Returns the file that `verifyApproval` checks. It waits up to 10 seconds for the device to sign the outcome. Without that, the
   * receipt has only the request and the decision.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found` if the request has expired.
   */
  receipt(): Promise<Blob>;
}

/** Returns `undefined` while the request is open. */
export function resultOf(endpoint: Endpoint, entry: LedgerEntry, stored: StoredApproval): ApprovalResult | undefined {
  const { to, key, text, input, choice } = stored;
  if (choice === undefined) return undefined;
  const { outcome, decision } = choice;
  const receipt = () => receiptOf(endpoint, entry, choice);
  return {
    to,
    key,
    text,
    input,
    outcome,
    by: decision && to,
    device: decision?.device,
    reason: decision?.reason,
    receipt,
  };
}

/** The ids of the users behind the local agent and another. */
export async function usersOf(endpoint: Endpoint, agent: AgentAddress): Promise<string[]> {
  return [endpoint.user, await userOf(endpoint, agent)].flatMap((user) => (user ? idOf(user) : []));
}

async function receiptOf(endpoint: Endpoint, entry: LedgerEntry, { decision }: Choice): Promise<Blob> {
  const request = decision && (await endpoint.findSent(decision.device, entry.postKey("request")));
  if (decision === undefined || request === undefined)
    throw new ConclaveError("not-found", "nobody has decided this request, so it has no receipt");
  const [{ device }, author, key] = [decision, endpoint.address, entry.postKey("outcome")];
  const posted = await endpoint.findSent(device, key);
  const signal = AbortSignal.timeout(OUTCOME_WAIT_MS);
  const outcome = posted?.isCertified
    ? posted
    : posted && (await endpoint.sendOnce(device, key, posted.content, { signal }).catch(() => undefined));
  return makeReceipt(endpoint, {
    conversation: device,
    request: { postId: request.postId, author },
    decision: { postId: decision.postId, author: device },
    outcome: outcome && { postId: outcome.postId, author },
    users: await usersOf(endpoint, device),
  });
}
