/**
 * The outbox, which brings a post to all devices of a user, knows nothing of an approval's contents. This file joins the two: it gives the
 * outbox an approval's entries, makes their posts, and reports how far they have come.
 */
import { type AgentAddress, type Content, withContext } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { type Directory, type ExtendedEndpoint, isUser, parseContent } from "@conclave/client/extension";
import type { StatementSource } from "../delivery/device_queue.js";
import type { FirstAttempt, Outbox } from "../delivery/outbox.js";
import { KEEP_MS, type NewEntry } from "../delivery/rules/entry.js";
import type { ApprovalLimits } from "../delivery/rules/limits.js";
import type { Obstacle } from "../delivery/rules/mailbox.js";
import { approvalContent } from "../statements/rules/format.js";
import { deadlineOf } from "../statements/rules/times.js";
import { type AddresseeState, addresseeState, type DeviceProgress } from "./rules/addressee.js";
import { type Asked, causerOf, decisionIn, idsOf, postKey, type Recipient } from "./rules/asked.js";
import type { Stored } from "./rules/planner.js";
import type { SentRequests } from "./sent_requests.js";

export interface SendingParts {
  readonly endpoint: ExtendedEndpoint;
  readonly directory: Directory;
  readonly outbox: Outbox;
  readonly sentRequests: SentRequests;
  readonly limits: ApprovalLimits;
}

/** Whose daily budget of bytes pays for an approval's posts. */
const payerOf = (endpoint: ExtendedEndpoint, { request, causedBy }: Asked): Party =>
  causerOf(request.statement.payload.to, causedBy) ?? endpoint.address;

/** Every device that an addressee has until the request ends must get it. */
export function sendRequest({ endpoint, outbox }: SendingParts, asked: Asked): Promise<FirstAttempt[]> {
  const { key: approval, to: addressees } = asked.request.statement.payload;
  const entry = {
    key: postKey("request", asked),
    payload: { kind: "request", approval },
    until: deadlineOf(asked.request),
    payer: payerOf(endpoint, asked),
  } as const;
  return Promise.all(addressees.map((to) => outbox.add({ ...entry, to })));
}

/** Takes an ended request out of the outbox. Only the devices that were sent it get its outcome. */
export async function sendOutcome(parts: SendingParts, stored: Stored): Promise<FirstAttempt[]> {
  const { endpoint, outbox } = parts;
  const { asked } = stored;
  const { key: approval, to: addressees } = asked.request.statement.payload;
  await Promise.all(addressees.map((to) => outbox.remove(to, "request", postKey("request", asked))));
  // After its deadline, a device shows the request as expired. The outcome may still say that it was approved.
  const until = Math.max(deadlineOf(asked.request), await endpoint.checkedNow()) + KEEP_MS;
  return sendToRecipients(parts, stored, {
    key: postKey("outcome", asked),
    payload: { kind: "outcome", approval },
    until,
  });
}

/**
 * Sends a message to the devices that were sent the request.
 *
 * @throws `content-invalid`, or if the store fails.
 */
export async function sendReply(parts: SendingParts, asked: Asked, reply: string | Content): Promise<void> {
  const { endpoint, sentRequests } = parts;
  const at = await endpoint.checkedNow();
  const content = parseContent(withContext(reply, { at, after: null }));
  const recipients = await sentRequests.recipientsOf(asked);
  const after = Object.fromEntries(recipients.map(({ device, heard }) => [device, heard]));
  const entry = { key: postKey("reply", asked), payload: { kind: "message", content, after } } as const;
  await sendToRecipients(parts, { asked, recipients }, { ...entry, until: at + KEEP_MS });
}

function sendToRecipients(
  { endpoint, outbox }: SendingParts,
  { asked, recipients }: Stored,
  entry: Pick<NewEntry, "key" | "payload" | "until">,
): Promise<FirstAttempt[]> {
  const payer = payerOf(endpoint, asked);
  const sendTo = (to: Party): Promise<FirstAttempt> => {
    const own = recipients.filter(({ addressee }) => addressee === to);
    const waiting = Object.fromEntries(own.map((recipient) => [recipient.device, recipient.payer ?? payer]));
    return outbox.add({ ...entry, to, payer, waiting });
  };
  return Promise.all([...new Set(recipients.map(({ addressee }) => addressee))].map(sendTo));
}

/** `willAnswer` is called for each device before it is sent a request. */
export function statementSource(
  endpoint: ExtendedEndpoint,
  sentRequests: SentRequests,
  willAnswer: (device: AgentAddress) => Promise<void>,
): StatementSource {
  return async ({ to, payload: { kind, approval: key } }, device, payer) => {
    const context = { at: await endpoint.checkedNow(), after: null };
    const asked = await sentRequests.get(key);
    const { request, files, ending } = asked;
    const ids = idsOf(asked);
    if (ending !== undefined) {
      const statements = [ending.outcome, ...ending.decisions].map(({ statement }) => statement);
      return kind === "outcome" ? { content: approvalContent(statements, [], context), ids } : undefined;
    }
    await willAnswer(device);
    const recipient = {
      key,
      id: request.hash,
      addressee: to,
      device,
      payer,
      state: { kind: "asked" },
    } as const;
    // Stores the recipient, unless it is stored already.
    await sentRequests.changeRecipient(recipient, (stored) => stored);
    // Whoever ends a request reads its recipients afterwards. So the device gets the outcome, or it does not get the request.
    if ((await sentRequests.get(key)).ending !== undefined) return undefined;
    return { content: approvalContent([request.statement], files, context), ids };
  };
}

/** Whether any device was sent the request. */
export async function isPostedToAny({ endpoint, sentRequests }: SendingParts, asked: Asked): Promise<boolean> {
  for (const { device } of await sentRequests.recipientsOf(asked))
    if ((await endpoint.findSent(device, postKey("request", asked))) !== undefined) return true;
  return false;
}

/** How far a request has come for each addressee. It needs no network. */
export function addresseesOf(parts: SendingParts, { asked, recipients }: Stored): Promise<AddresseeState[]> {
  const stateOf = async (to: Party): Promise<AddresseeState> => {
    const own = recipients.filter(({ addressee }) => addressee === to);
    const devices = await Promise.all(own.map((recipient) => progressOf(parts, asked, recipient)));
    const isUsedUp = asked.ending === undefined && own.length >= parts.limits.devicesPerRequest;
    return addresseeState(to, devices, isUsedUp ? "refused" : await obstacleFor(parts, asked, to));
  };
  return Promise.all(asked.request.statement.payload.to.map(stateOf));
}

async function progressOf(
  { endpoint, directory }: SendingParts,
  asked: Asked,
  recipient: Recipient,
): Promise<DeviceProgress | undefined> {
  // Nobody can answer an open request on a retired device, and its approval will not count.
  if (asked.ending === undefined && (await directory.findRetired(recipient.device))) return undefined;
  if (decisionIn(recipient) !== undefined) return "decided";
  const post = await endpoint.findSent(recipient.device, postKey("request", asked));
  return post && (post.isCertified ? "stored" : "sent");
}

async function obstacleFor(
  { directory, outbox }: SendingParts,
  { ending }: Asked,
  to: Party,
): Promise<Obstacle | "ended"> {
  if (ending === undefined) return outbox.obstacleFor(to);
  const devices = isUser(to) ? await directory.stored(to) : undefined;
  return devices?.every(({ state }) => state === "retired") ? "no-device" : "ended";
}
