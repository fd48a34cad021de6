/**
 * The outbox brings requests and outcomes, its *entries*, to all devices of a user. It must not look the user up, or report an absence,
 * anew for every request. So it keeps a *mailbox* for each user or agent: which devices get its entries, what they wait for, and when to
 * try again. The file has the record, its state transitions as pure functions, and its secondary indexes. Does no I/O.
 */
import type { AgentAddress } from "@conclave/client";
import type { Device, Party } from "@conclave/client/app";
import { backoffMs, DAY_MS, HOUR_MS, isUser, sortable } from "@conclave/client/extension";
import type { Due } from "../../tables/rules/due.js";
import { INDEX } from "./entry.js";
import type { WaitReason } from "./wait.js";

const RETRY_MS = { first: 1_000, longest: DAY_MS };

/** A device that is online answers within this time. A Durable Object stays awake for longer, so the report needs no wake. */
const REPORT_AFTER_MS = 8_000;

export type Obstacle = WaitReason | "no-device";

export interface Mailbox {
  readonly to: Party;
  /** The mailbox's name in the store: a hash of `to`. */
  readonly box: string;
  /** The devices that get new requests, by the last lookup. */
  readonly devices: readonly AgentAddress[];
  /** The idle devices that were sent a request, and have not answered since. A lookup does not choose them again. */
  readonly silent?: readonly AgentAddress[] | undefined;
  /** Why that lookup may have missed a device. */
  readonly lookup?: Obstacle | undefined;
  /** The devices for which something waits, and why. */
  readonly waits: Readonly<Partial<Record<AgentAddress, WaitReason>>>;
  readonly retry?: Due | undefined;
  /** The daily *review*: when to look for new devices that have not announced themselves, and to delete expired entries. */
  readonly reviewAt?: number | undefined;
  /** Since when no device can take a request, and whether the app has been told. */
  readonly stall?: { readonly since: number; readonly isReported: boolean } | undefined;
}

export const newMailbox = (to: Party, box: string): Mailbox => ({
  to,
  box,
  devices: isUser(to) ? [] : [to],
  waits: {},
});

/** All mailboxes are reviewed at the same time, so that a sleeping agent wakes once. */
const nextMidnight = (now: number): number => (Math.floor(now / DAY_MS) + 1) * DAY_MS;

/** The result of a lookup. */
export type ChosenDevices = Pick<Mailbox, "devices" | "silent" | "lookup">;

/** The devices that are newly chosen. They may lack older requests. */
export const joinedIn = (found: ChosenDevices, before: ChosenDevices): AgentAddress[] =>
  found.devices.filter((device) => !before.devices.includes(device));

/**
 * Chooses the devices that get new requests: the active ones, and the idle ones that have not stopped answering.
 *
 * `answering` has the devices that were chosen before, and those that have just been heard. The `displaced` ones were pushed out by newer
 * devices, and only a post can show whether they are still open. So they are chosen until they are `silent`.
 */
export function chooseDevices(
  listed: readonly Device[],
  answering: readonly AgentAddress[],
  displaced: readonly AgentAddress[] = [],
  wereSilent: readonly AgentAddress[] = [],
): ChosenDevices {
  const inUse = listed.filter(({ state }) => state !== "retired");
  const silent = wereSilent.filter((agent) => displaced.includes(agent) && !answering.includes(agent));
  const mayBeOpen = ({ agent, isAccepted }: Device): boolean =>
    answering.includes(agent) || (isAccepted && displaced.includes(agent) && !silent.includes(agent));
  const active = inUse.filter(({ state }) => state === "active");
  // The active ones come first, because a request goes to a limited number.
  const open = [...active, ...inUse.filter((device) => device.state === "idle" && mayBeOpen(device))];
  const devices = open.flatMap(({ agent, isAccepted }) => (isAccepted ? [agent] : []));
  if (inUse.some(({ state }) => state === "suspended")) return { devices, silent, lookup: "suspended" };
  if (devices.length < open.length) return { devices, silent, lookup: "unaccepted" };
  return { devices, silent, lookup: devices.length > 0 ? undefined : inUse.length > 0 ? "away" : "no-device" };
}

/** Records a sign of life. */
export const withSignOfLife = (mailbox: Mailbox, device: AgentAddress): Mailbox => ({
  ...mailbox,
  silent: mailbox.silent?.filter((other) => other !== device),
});

/** Whether a lookup has failed. Requests that were made since may lack their devices. */
export const hasFailed = ({ lookup }: ChosenDevices): boolean => lookup === "network" || lookup === "refused";

/** Records a lookup. A device that has joined is `pending`, so its entries are posted also after a crash. */
export function withLookup(mailbox: Mailbox, found: ChosenDevices, now: number): Mailbox {
  const { devices, silent, lookup } = found;
  const joined = joinedIn(found, mailbox);
  const waits = { ...mailbox.waits, ...Object.fromEntries(joined.map((device) => [device, "pending" as const])) };
  return { ...mailbox, devices, silent, lookup, waits, reviewAt: nextMidnight(now) };
}

export const isReviewDue = ({ reviewAt = Infinity }: Mailbox, now: number): boolean => reviewAt <= now;

/** A mailbox without entries waits for nothing. It stays only to remember a user's devices, a stall or a review. */
export function emptied(mailbox: Mailbox, now: number): Mailbox | undefined {
  const { to, box, devices, silent, stall } = mailbox;
  const reviewAt = isReviewDue(mailbox, now) ? undefined : mailbox.reviewAt;
  const isWorthKeeping = (stall ?? reviewAt) !== undefined || (isUser(to) && devices.length > 0);
  return isWorthKeeping ? { to, box, devices, silent, waits: {}, stall, reviewAt } : undefined;
}

/** What came of the attempt to post one device's queue. */
export interface DeviceResult {
  readonly device: AgentAddress;
  /** Why something is left in the queue. */
  readonly wait: WaitReason | undefined;
  /** Whether the device has shown that it takes requests. */
  readonly isReached: boolean;
  /** The device is retired, or is idle and does not answer. It gets no new requests until a lookup chooses it again. */
  readonly isGone: boolean;
}

/** One attempt to post a mailbox's queues. */
export interface Attempt {
  readonly results: readonly DeviceResult[];
  /** The most urgent thing that the mailbox still has. */
  readonly has: "requests" | "entries" | "nothing";
  readonly isOnline: boolean;
  readonly now: number;
}

/** Why no device can take an entry now. It is `pending` if one can. */
export function obstacleOf({ devices, waits, lookup }: Mailbox): Obstacle {
  if (lookup === "network" || lookup === "refused") return lookup;
  const reasons = devices.map((device) => waits[device] ?? "pending");
  return reasons.includes("pending") ? "pending" : (reasons[0] ?? lookup ?? "pending");
}

/** Records an attempt. Returns `undefined` if nothing is worth keeping. */
export function withAttempt(before: Mailbox, attempt: Attempt): Mailbox | undefined {
  const { results, has, now } = attempt;
  const gone = results.flatMap(({ device, isGone }) => (isGone ? [device] : []));
  const waits = { ...before.waits };
  for (const { device, wait, isGone } of results)
    if (wait === undefined || isGone) delete waits[device];
    else waits[device] = wait;
  const devices = before.devices.filter((device) => !gone.includes(device));
  const silent = [...new Set([...(before.silent ?? []), ...gone])];
  const stall = results.some(({ isReached }) => isReached) ? undefined : before.stall;
  if (has === "nothing") return emptied({ ...before, devices, silent, stall }, now);
  const lookup = before.lookup ?? (devices.length === 0 && gone.length > 0 ? "away" : undefined);
  const posted = { ...before, devices, silent, lookup, waits, stall, reviewAt: before.reviewAt ?? nextMidnight(now) };
  const stalled = { ...posted, stall: stallAfter(posted, attempt) };
  return { ...stalled, retry: retryAfter(stalled, attempt) };
}

/** Whether requests wait for something that the app should know. A failure passes, and a budget has its own refusals. */
function isStalled(mailbox: Mailbox, { has, isOnline }: Attempt): boolean {
  return has === "requests" && isOnline && !["pending", "network", "budget"].includes(obstacleOf(mailbox));
}

/** A stall lasts until a device is reached. So an absence is reported once, however many requests come and go. */
function stallAfter(mailbox: Mailbox, attempt: Attempt): Mailbox["stall"] {
  const { stall } = mailbox;
  if (stall?.isReported) return stall;
  // While this agent is offline, no device can answer.
  if (!isStalled(mailbox, attempt)) return attempt.isOnline ? stall : undefined;
  const since = stall?.since ?? attempt.now;
  return { since, isReported: obstacleOf(mailbox) === "no-device" || attempt.now >= since + REPORT_AFTER_MS };
}

/** Every reason for which something in the mailbox waits. */
export const reasonsIn = ({ waits, lookup }: Mailbox): Obstacle[] => [
  ...new Set([...Object.values(waits), lookup].filter((reason) => reason !== undefined)),
];

/** The timer is for the obstacles whose end causes no event. */
function retryAfter(mailbox: Mailbox, attempt: Attempt): Due | undefined {
  const { retry, stall } = mailbox;
  const { now } = attempt;
  const reasons = reasonsIn(mailbox);
  // Only the timer's own attempts lengthen the backoff. Otherwise a burst of entries would.
  const isDue = retry === undefined || retry.at <= now;
  const attempts = (retry?.attempts ?? 0) + (isDue ? 1 : 0);
  const isFailing = reasons.includes("network") || reasons.includes("refused");
  const at = Math.min(
    isFailing ? now + backoffMs(RETRY_MS, Math.max(attempts, 1)) : Infinity,
    reasons.includes("suspended") ? now + HOUR_MS : Infinity,
    reasons.includes("budget") ? nextMidnight(now) : Infinity,
    stall?.isReported === false && isStalled(mailbox, attempt) ? stall.since + REPORT_AFTER_MS : Infinity,
  );
  if (at === Infinity) return undefined;
  return { at: isDue ? at : Math.min(at, retry.at), attempts: isFailing ? attempts : 0 };
}

export function indexesOfMailbox(mailbox: Mailbox): string[] {
  const { box, retry, reviewAt } = mailbox;
  return [
    ...(retry === undefined ? [] : [`${INDEX.due}${sortable(retry.at)}/`]),
    ...(reviewAt === undefined ? [] : [`${INDEX.review}${sortable(reviewAt)}/`]),
    ...reasonsIn(mailbox).map(INDEX.waiting),
  ].map((index) => index + box);
}
