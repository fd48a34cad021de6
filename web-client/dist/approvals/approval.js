/** One request as a person's app shows it, with its functions. */
import { record } from "../api/record.js";
import { markHidden } from "../content/hidden.js";
import { HistoryError, SendError } from "../errors.js";
import { makeReceipt } from "../receipt/make.js";
import { decisionContent, readDecision } from "./format.js";
import { usersOf } from "./result.js";
/** How long `receipt` waits for the asker. One that sleeps has to wake first. */
const RECEIPT_WAIT_MS = 30_000;
export function approvalOf(endpoint, { request, state }, isKnown, wait) {
  const { hash: id, author: asker, at, expiresAt } = request;
  const fileOf = (file) => ({
    name: markHidden(file.name),
    type: file.type,
    size: file.size,
    blob: (options) => endpoint.download(file, options),
  });
  const decide = async (outcome, reason) => {
    const content = decisionContent({ request: id, outcome, reason, at: endpoint.now() });
    // The request's hash is the key, so a device decides once, whatever its tabs do.
    const recorded = await record(endpoint, asker, id, content, new AbortController().signal);
    if (readDecision(recorded.content)?.outcome !== outcome)
      throw new SendError("idempotency-conflict", "this device has already responded to the request in another way");
  };
  return {
    id,
    asker,
    isKnown,
    key: markHidden(request.key),
    text: markHidden(request.text),
    input: request.input === undefined ? undefined : marked(request.input),
    files: request.files.map(fileOf),
    at,
    expiresAt,
    ...state,
    approve: () => decide("approved", undefined),
    // As a click handler, it gets an event.
    reject: (reason) => decide("rejected", typeof reason === "string" && reason !== "" ? reason : undefined),
    receipt: () => receiptOf(endpoint, asker, id, wait),
  };
}
/** Marks the hidden characters in every string and key. */
function marked(value) {
  if (typeof value === "string") return markHidden(value);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(marked);
  const members = new Map();
  for (const [index, [key, member]] of Object.entries(value).entries()) {
    let shown = markHidden(key);
    // Two keys can get the same marks. Neither value may disappear.
    while (members.has(shown)) shown += ` ⟨${index + 1}⟩`;
    members.set(shown, marked(member));
  }
  return Object.fromEntries(members);
}
async function receiptOf(endpoint, asker, id, wait) {
  const isLost = ({ state }) => state.isTooLate;
  const hasDecided = (await endpoint.findSent(asker, id)) !== undefined;
  const view = hasDecided
    ? await wait((view) => view.state.hasReceipt || isLost(view), AbortSignal.timeout(RECEIPT_WAIT_MS))
    : undefined;
  if (view === undefined || isLost(view))
    throw new HistoryError(
      "not-found",
      "only the asker and the device whose decision has counted can make the receipt",
    );
  const { request, decision, outcome, state } = view;
  if (!state.hasReceipt || decision === undefined)
    throw new HistoryError("not-found", `${asker} has not confirmed the decision yet`, { retryable: true });
  return makeReceipt(endpoint, {
    conversation: asker,
    request,
    decision,
    outcome,
    users: await usersOf(endpoint, asker),
  });
}
