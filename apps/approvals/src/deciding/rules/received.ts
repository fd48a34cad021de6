/**
 * A device must show a request truly, even if its *asker*, the agent that sent it, lies. This file has the stored record of a received
 * request, its state transitions, and its status. Does no I/O.
 *
 * Until both sides have confirmed a post, its author can replace or withhold it. So the device keeps its own copy of each *statement*: a
 * signed request, decision or outcome. The asker chooses the order of its posts, so what the device shows does not depend on whether the
 * request or the outcome came first.
 */
import type { AgentAddress, FilePart } from "@conclave/client";
import type { ApprovalOutcome } from "@conclave/client/app";
import { type DecisionPayload, END_OF_TIME, isEqual, type RequestPayload, sortable } from "@conclave/client/extension";
import type { Checked } from "../../statements/rules/check.js";
import { type Ended, type Ending, outcomeProblem } from "../../statements/rules/outcome.js";
import { type Receipt, type Statements, statementsIn } from "../../statements/rules/receipt.js";
import { deadlineOf, timeOf } from "../../statements/rules/times.js";

/**
 * - `open`: this device can decide.
 * - `sending`: its decision is stored, and has not left yet. **Warn before the tab closes.**
 * - `sent`: the deployment has the decision. The request waits for the asker, or for other addressees.
 * - An outcome is the asker's signed word. A request that this device has not decided is also `expired` by its own clock.
 * - `disputed`: the asker has signed two different outcomes.
 * - `unknown`: this device was retired before it learned the outcome, or the asker is one of `formerly` and will tell none.
 *
 * A device cannot check whether its decision reached the asker before a withdrawal. So show "the shop has withdrawn this", not "you
 * were too late".
 */
export type ApprovalStatus = "open" | "sending" | "sent" | ApprovalOutcome | "disputed" | "unknown";

/** A request, with what travelled beside it. */
export interface Delivered {
  readonly request: Checked<RequestPayload>;
  readonly files: readonly FilePart[];
  /** The `hash` of its post. A request from the history route has none. */
  readonly post?: string;
}

export interface Received {
  readonly asker: AgentAddress;
  /** The request's hash. */
  readonly id: string;
  /** Absent while only an outcome has come. */
  readonly delivered?: Delivered;
  /** This device's one decision. `post` is the id of its post, once that is stored. */
  readonly own?: { readonly decision: Checked<DecisionPayload>; readonly post?: string };
  /** The outcomes that the asker has signed. At most two, which already prove a lie. With `delivered`, each follows from its decisions. */
  readonly endings: readonly Ending[];
  /** What the receipt of the first ending has beside its statements, once it has a date. */
  readonly dated?: Omit<Receipt, keyof Statements>;
}

/** A record whose request has arrived, so that it can be shown. */
export type DeliveredRequest = Received & { readonly delivered: Delivered };

export const newReceived = (asker: AgentAddress, id: string): Received => ({ asker, id, endings: [] });

const isTrue = ({ request }: Delivered, ending: Ending): boolean =>
  outcomeProblem({ request, ...ending }) === undefined;

/** The first post of a request stays, with its files. */
export function withRequest(received: Received, delivered: Delivered): Received {
  if (received.delivered !== undefined) return received;
  return { ...received, delivered, endings: received.endings.filter((ending) => isTrue(delivered, ending)) };
}

/** A false outcome changes nothing. */
export function withOutcome(received: Received, ending: Ending): Received {
  const { delivered, endings } = received;
  const isNew = endings.length < 2 && endings[0]?.outcome.hash !== ending.outcome.hash;
  return isNew && (!delivered || isTrue(delivered, ending)) ? { ...received, endings: [...endings, ending] } : received;
}

/** The statements of the first ending; `undefined` without one. */
export function statementsOf({ delivered, endings: [first] }: Received): Statements | undefined {
  return delivered && first && statementsIn({ request: delivered.request, ...first });
}

/** The receipt that the record has; `undefined` until it has a date. */
export function datedReceiptOf(received: Received): Receipt | undefined {
  const statements = statementsOf(received);
  return statements && received.dated && { ...statements, ...received.dated };
}

/**
 * Keeps the date of a valid receipt of exactly the stored statements. The earliest date proves most, and anybody can get a later
 * one. So a later date changes nothing.
 */
export function withEarliestDate(received: Received, { request, decisions, outcome, ...dated }: Receipt): Received {
  const time = dated.timestamp?.time;
  const known = received.dated?.timestamp?.time;
  if (time === undefined || (known !== undefined && known <= time)) return received;
  return isEqual(statementsOf(received), { request, decisions, outcome }) ? { ...received, dated } : received;
}

/** Adds a verified receipt in one step, so that its request is never open. */
export function withReceipt(
  received: Received,
  { request, decisions, outcome, files, parsed }: Ended & Pick<Delivered, "files"> & { readonly parsed: Receipt },
): Received {
  return withEarliestDate(withOutcome(withRequest(received, { request, files }), { outcome, decisions }), parsed);
}

/** The first decision stays, whatever the device's tabs do. None is made after the outcome. */
export const withOwnDecision = (received: Received, decision: Checked<DecisionPayload>): Received =>
  received.own !== undefined || received.endings.length > 0 ? received : { ...received, own: { decision } };

export const withOwnPost = (received: Received, post: string): Received =>
  received.own === undefined ? received : { ...received, own: { ...received.own, post } };

/** What only the running endpoint knows. */
export interface Circumstances {
  readonly now: number;
  readonly isRetired: boolean;
  /** The ids of this device's posts that have not left. */
  readonly unsent: ReadonlySet<string>;
  /** The askers that a new agent has replaced. They will tell no outcome. */
  readonly formerly?: readonly AgentAddress[];
}

export function statusOf(
  { asker, delivered, own, endings }: DeliveredRequest,
  { now, isRetired, unsent, formerly }: Circumstances,
): ApprovalStatus {
  const [first, second] = endings;
  if (first !== undefined) return second ? "disputed" : first.outcome.statement.payload.outcome;
  if (isRetired || formerly?.includes(asker)) return "unknown";
  // The asker may have counted a decision just before the deadline, so only the asker can say that it was late.
  if (own !== undefined) return own.post === undefined || unsent.has(own.post) ? "sending" : "sent";
  return now > deadlineOf(delivered.request) ? "expired" : "open";
}

/** When a request has ended, or will end at the latest. */
export const endOf = ({ delivered, endings: [first] }: DeliveredRequest): number =>
  Math.min(deadlineOf(delivered.request), first ? timeOf(first.outcome) : Infinity);

/** The key prefixes of the indexes. */
export const RECEIVED_INDEX = {
  /** The latest end first. So the open requests come before all that have ended. */
  byEnd: "approvals/sorted/received/",
  /** The decisions that have no post yet. */
  unposted: "approvals/sorted/unposted/",
} as const;

export function indexesOfReceived(received: Received): string[] {
  const { asker, id, delivered, own, endings } = received;
  if (delivered === undefined) return [];
  const isUnposted = own !== undefined && own.post === undefined && endings.length === 0;
  return [
    `${RECEIVED_INDEX.byEnd}${sortable(END_OF_TIME - endOf({ ...received, delivered }))}/${asker}/${id}`,
    ...(isUnposted ? [`${RECEIVED_INDEX.unposted}${asker}/${id}`] : []),
  ];
}
