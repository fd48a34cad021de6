/**
 * A post for a user may wait for days, until each device can take it. The outbox stores it as an *entry*: "this user must have this
 * content, under this key, until this time". The file has the record, its state transitions as pure functions, and its secondary indexes.
 * Does no I/O.
 *
 * The outbox calls each agent that an entry goes to a *device*. A program is its own only device.
 */
import { type AgentAddress, type Content, type UserAddress, withContext } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { DAY_MS, isUser, readContext, sortable } from "@conclave/client/extension";

/**
 * Whose daily budget of bytes pays for a post. A user has a second budget. It pays when another's request also goes to her idle or later
 * devices, so that she cannot use up the other's budget.
 */
export type Payer = Party | `devices of ${UserAddress}`;

/**
 * What an entry can be, in the order in which a device gets it. A `message` is the reply of `onApproval`.
 *
 * A request goes to every device that the user has until it is removed. The others go only to the devices that they name.
 */
export const KINDS = ["request", "outcome", "message"] as const;
export type Kind = (typeof KINDS)[number];

/** How long a message or an outcome waits for a device that is away. After this time, the Registry calls the device idle. */
export const KEEP_MS = 30 * DAY_MS;

/**
 * An entry only refers to the signed request or outcome, which is stored once, however many addressees it has. `approval` is the approval's
 * key.
 */
export interface StatementPayload {
  readonly kind: "request" | "outcome";
  readonly approval: string;
}

export interface MessagePayload {
  readonly kind: "message";
  readonly content: Content;
  /** For each device, the hash of the post that the message answers. A hash means nothing in another conversation. */
  readonly after?: Readonly<Partial<Record<AgentAddress, string>>> | undefined;
}

/**
 * The post of a message for one device. It is dated `now`, like the requests and outcomes that may have passed it in the queue. With an
 * earlier date, the report on an export would mark it.
 */
export function contentFor({ content, after }: MessagePayload, device: AgentAddress, now: number): Content {
  const context = after && readContext(content);
  return context ? withContext(content, { at: now, after: after[device] ?? null }) : content;
}

/** What a caller gives to the outbox. */
export interface NewEntry {
  readonly to: Party;
  /** The key for `sendOnce` in each conversation. */
  readonly key: string;
  readonly payload: StatementPayload | MessagePayload;
  /** Nothing is posted after this time. */
  readonly until: number;
  /** Whose budget pays for the posts. */
  readonly payer: Party;
  /** The devices that lack it, each with the payer of its post. */
  readonly waiting?: Readonly<Partial<Record<AgentAddress, Payer>>>;
}

export interface OutboxEntry extends Required<NewEntry> {
  /** The devices that have it. */
  readonly posted: readonly AgentAddress[];
  /** The name of its *mailbox*, the record of the devices of `to`. It is a hash of `to`, which may be too long for a key. */
  readonly box: string;
  /** When it was made, on the local clock. It rises with each entry, and orders those of one kind. */
  readonly order: number;
  /**
   * - `unassigned`: it waits for a lookup of the devices.
   * - `assigned`: it waits for the first attempt to post it.
   * - `settled`: its mailbox knows what is left to do.
   */
  readonly stage: "unassigned" | "assigned" | "settled";
}

/** The name of an entry in its table. */
export const nameOf = (box: string, kind: Kind, key: string): string => `${box}/${kind}/${key}`;

export const newEntry = (given: NewEntry, box: string, order: number): OutboxEntry => ({
  waiting: {},
  posted: [],
  ...given,
  box,
  order,
  stage: given.payload.kind === "request" ? "unassigned" : "assigned",
});

export const waitingDevices = ({ waiting }: OutboxEntry): AgentAddress[] => Object.keys(waiting) as AgentAddress[];

export const isExpired = ({ until }: OutboxEntry, now: number): boolean => now > until;

/** Returns `undefined` for an entry that has nothing left to do. */
function unlessDone(entry: OutboxEntry): OutboxEntry | undefined {
  if (waitingDevices(entry).length > 0) return entry;
  return entry.payload.kind === "request" ? { ...entry, stage: "settled" } : undefined;
}

/** Adds the devices that a lookup has found to a request, up to `devicesMax` in all. `idle` are those of them that are not active. */
export function withDevices(
  entry: OutboxEntry,
  devices: readonly AgentAddress[],
  devicesMax: number,
  idle: readonly AgentAddress[] = [],
): OutboxEntry | undefined {
  const { to, payer } = entry;
  const known = [...entry.posted, ...waitingDevices(entry)];
  const added = devices.filter((device) => !known.includes(device)).slice(0, Math.max(devicesMax - known.length, 0));
  // Whoever has caused the request pays for the active devices that the first lookup finds, so no addressee can use up her budget.
  const isExtra = (device: AgentAddress) => known.length > 0 || idle.includes(device);
  const payerOf = (device: AgentAddress): Payer =>
    isExtra(device) && isUser(to) && payer !== to ? `devices of ${to}` : payer;
  return unlessDone({
    ...entry,
    waiting: { ...entry.waiting, ...Object.fromEntries(added.map((device) => [device, payerOf(device)])) },
    stage: entry.stage === "unassigned" ? "assigned" : entry.stage,
  });
}

/** The device will not get the entry. */
export function withoutDevice(entry: OutboxEntry, device: AgentAddress): OutboxEntry | undefined {
  const { [device]: _, ...waiting } = entry.waiting;
  return unlessDone({ ...entry, waiting });
}

export const isPaidBy = ({ payer, waiting }: OutboxEntry, party: Party): boolean =>
  [payer, ...Object.values(waiting)].includes(party);

/** `other` pays for the posts that `party` would have paid for. */
export function withOtherPayer(entry: OutboxEntry, party: Party, other: Party): OutboxEntry {
  const waiting = Object.entries(entry.waiting).map(([device, payer]) => [device, payer === party ? other : payer]);
  return { ...entry, payer: entry.payer === party ? other : entry.payer, waiting: Object.fromEntries(waiting) };
}

/** The device has the entry. */
export function withPost(entry: OutboxEntry, device: AgentAddress): OutboxEntry | undefined {
  const posted = [...new Set([...entry.posted, device])];
  return withoutDevice({ ...entry, posted }, device);
}

const SORTED = "delivery/sorted/";

/** The key prefixes of the outbox's indexes. */
export const INDEX = {
  /** What waits for a device, by kind and order. */
  queue: (box: string, device: AgentAddress) => `${SORTED}queue/${box}/${device}/`,
  /** The mailboxes that have a retry, by its time. Before them come the `unsettled` entries. */
  due: `${SORTED}due/`,
  /** A mailbox's entries that are not `settled`, by their order. They are overdue, so a crash loses none. */
  unsettled: (box: string) => `${SORTED}due/${sortable(0)}/${box}/`,
  /** The mailboxes that have entries, by the time of their daily lookup for new devices. */
  review: `${SORTED}review/`,
  /** The mailboxes in which something waits for this reason. */
  waiting: (reason: string) => `${SORTED}waiting/${reason}/`,
} as const;

/** The part of a device's queue that has one kind. */
export const queueOf = (box: string, device: AgentAddress, kind: Kind): string =>
  `${INDEX.queue(box, device)}${KINDS.indexOf(kind)}/`;

export function indexesOfEntry(entry: OutboxEntry): string[] {
  const { box, payload, stage } = entry;
  return [
    ...waitingDevices(entry).map((device) => queueOf(box, device, payload.kind)),
    ...(stage === "settled" ? [] : [INDEX.unsettled(box)]),
  ].map((index) => `${index}${sortable(entry.order)}/${entry.key}`);
}
