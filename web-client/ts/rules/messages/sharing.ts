/** Who has asked for a thread's old messages, and how far a history has come. The state transitions are pure functions. Does no I/O. */
import { ACTIVE } from "../approvals/hello.js";
import { canonicalBytes } from "../content/canonical.js";
import { HASHES_MAX, type History, MESSAGES_BYTES_MAX } from "../content/message.js";
import type { Party } from "../content/statement.js";
import type { AgentAddress } from "../types.js";
import { DAY_MS } from "../util/time.js";
import type { StoredMessage } from "./stored.js";

/** A request lapses after this time, and a device may then ask again. */
export const REQUEST_MS = 30 * DAY_MS;

interface OfDevice {
  readonly device: AgentAddress;
  readonly from: Party;
  readonly at: number;
}

export interface Request extends OfDevice {
  /** The hash of its post. A post that is read again does not ask again. */
  readonly post: string;
  readonly isOpen: boolean;
}

/** A history that this device receives. It has the entries before `end`. */
type Received = OfDevice & Readonly<Record<"end" | "total", number>>;

/** The record of one thread. One more has the requests of the own user's devices, which are for all threads. */
export interface Sharing {
  readonly requests: readonly Request[];
  readonly received: readonly Received[];
  /** When this device last asked the members. */
  readonly askedAt?: number | undefined;
  /** Another device of the own user has handed on its `since`. That holds while this device's own is `instead`. */
  readonly handedOn?: { readonly since: number; readonly instead: number } | undefined;
  /** `Endpoint.forget` has deleted the messages before this time, so this device cannot vouch for them. */
  readonly forgottenBefore?: number | undefined;
}

export const NO_SHARING: Sharing = { requests: [], received: [] };

/** Replaces a device's item. A member's many devices push out only their own. */
function withItem<Item extends OfDevice>(items: readonly Item[], item: Item): Item[] {
  const siblings = items.filter(({ from, device }) => from === item.from && device !== item.device);
  return [...items.filter(({ from }) => from !== item.from), ...[...siblings, item].slice(-ACTIVE.devices)];
}

export const withRequest = (sharing: Sharing, request: Request): Sharing =>
  sharing.requests.some(({ post }) => post === request.post)
    ? sharing
    : { ...sharing, requests: withItem(sharing.requests, request) };

export const withAnswered = (sharing: Sharing, device: AgentAddress): Sharing => ({
  ...sharing,
  requests: sharing.requests.map((request) => (request.device === device ? { ...request, isOpen: false } : request)),
});

export const openRequests = ({ requests }: Sharing, now: number): Request[] =>
  requests.filter(({ isOpen, at }) => isOpen && now < at + REQUEST_MS);

/**
 * Records a post of a transfer. Only one that continues the earlier ones counts, so a transfer never finishes with a hole.
 *
 * @param instead This device's `since`, if the sender may hand on its own.
 */
export function withTransfer(
  sharing: Sharing,
  sender: OfDevice,
  { start, end, total, since }: NonNullable<History["transfer"]>,
  instead: number | undefined,
): Sharing {
  const before = sharing.received.find((one) => one.device === sender.device && one.total === total)?.end ?? 0;
  if (start > before || end < before) return sharing;
  const isBetter = end === total && instead !== undefined && since < sinceIn(sharing, instead);
  const received = withItem(sharing.received, { ...sender, end, total });
  return { ...sharing, received, handedOn: isBetter ? { since, instead } : sharing.handedOn };
}

/** The `since` of this device in one thread. */
export const sinceIn = ({ handedOn, forgottenBefore = 0 }: Sharing, ofDevice: number): number =>
  Math.max(handedOn?.instead === ofDevice ? handedOn.since : ofDevice, forgottenBefore);

/** How far the history has come that is arriving. One whose sender has been silent for a day no longer is, nor is one that nobody asked for. */
export function progressOf(
  { received, askedAt }: Sharing,
  own: Party,
  now: number,
): { done: number; total: number } | undefined {
  const running = received
    .filter(({ from }) => from === own || askedAt !== undefined)
    .findLast(({ end, total, at }) => end < total && now < at + DAY_MS);
  return running && { done: running.end, total: running.total };
}

/** Whether a device that may lack old messages asks the members for them now. `since` is its own in this thread. */
export function needsHistory({ askedAt = -Infinity, received }: Sharing, since: number, now: number): boolean {
  const hasGot = received.some(({ end, total, at }) => end === total && at >= askedAt);
  const hasReturned = askedAt < since - DAY_MS;
  return since > 0 && (hasReturned || (!hasGot && now >= askedAt + REQUEST_MS));
}

/** The first of `messages` that fit into one `history`: at least one, if there is any. */
export function onePostOf(messages: readonly StoredMessage[]): StoredMessage[] {
  let bytes = 0;
  const fits = ({ content }: StoredMessage) => (bytes += canonicalBytes(content).length + 1) <= MESSAGES_BYTES_MAX;
  return messages.slice(0, HASHES_MAX).filter(fits);
}

export const historyOf = (thread: string, page: readonly StoredMessage[], transfer: History["transfer"]): History => ({
  kind: "history",
  thread,
  messages: page.map(({ content }) => content),
  retired: page.flatMap(({ hash, isRetired }) => (isRetired ? [hash] : [])),
  transfer,
});
