import { HistoryError } from "../errors.js";
import { makeReceipt } from "../receipt/make.js";
import { userOf } from "../users.js";
/** How long a receipt waits for the device to sign the outcome. */
const OUTCOME_WAIT_MS = 10_000;
/** Returns `undefined` while the request is open. */
export function resultOf(endpoint, entry, stored) {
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
export async function usersOf(endpoint, agent) {
  return [endpoint.user, await userOf(endpoint, agent)].flatMap((user) => user?.slice("user:".length) ?? []);
}
async function receiptOf(endpoint, entry, { decision }) {
  const request = decision && (await endpoint.findSent(decision.device, entry.postKey("request")));
  if (decision === undefined || request === undefined)
    throw new HistoryError("not-found", "nobody has decided this request, so it has no receipt");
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
