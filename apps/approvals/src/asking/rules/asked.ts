/**
 * An agent that asks for approvals can crash at any moment, so all that it knows of a request is stored. This file has the records, their
 * state transitions as pure functions, and their secondary indexes. A *pass* is one run of the reconciler over one approval.
 *
 * The store applies each change in one transaction with its indexes. So any number of processes may work on one approval.
 */
import type { AgentAddress, FilePart } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { backoffMs, DAY_MS, type DecisionPayload, type RequestPayload, sortable } from "@conclave/client/extension";
import type { Payer } from "../../delivery/rules/entry.js";
import type { Checked } from "../../statements/rules/check.js";
import type { Ending } from "../../statements/rules/outcome.js";
import type { Owner } from "../../statements/rules/status.js";
import { deadlineOf, timeOf } from "../../statements/rules/times.js";
import type { Due } from "../../tables/rules/due.js";

const HAND_OVER_RETRY_MS = { first: 10_000, longest: DAY_MS };

/** One approval. Its key must stay used, so it is deleted only when an `ApprovalAgent`'s receipt store has it. */
export interface Asked {
  readonly request: Checked<RequestPayload>;
  /** The request's files, with their addresses and keys. */
  readonly files: readonly FilePart[];
  /** Who made it: the agent's own code, or a caller over HTTP. Absent if an earlier release has stored the request. */
  readonly owner?: Owner | undefined;
  /** Whom the app has named as the request's cause. */
  readonly causedBy?: Party | undefined;
  /** The signed outcome, with the decisions that counted. Absent while the request is open. */
  readonly ending?: Ending;
  /** The next scheduled pass. Absent once the outbox has the outcome. */
  readonly pass?: Due | undefined;
  /** When to give the result to `onApproval` or the HTTP API. Present from the end until an `ApprovalAgent` has done so. */
  readonly handOver?: Due | undefined;
}

/** One device of an addressee, in one approval. It is stored before anything is posted to the device, so a crash leaves none out. */
export interface Recipient {
  /** The approval's key. */
  readonly key: string;
  /** The request's hash. */
  readonly id: string;
  readonly addressee: Party;
  readonly device: AgentAddress;
  /** Who has paid for the request's post, and so pays for the outcome's. Absent if an earlier release has stored it. */
  readonly payer?: Payer;
  /** The `hash` of the post with its decision, for the context of a reply. */
  readonly heard?: string;
  /**
   * - `discarded`: the device has approved, and was then found to be retired or suspended. It can still reject.
   * - `new`: its decision makes a pass due, also after a crash.
   * - `weighed`: the stored name for a decision that a pass has processed.
   */
  readonly state:
    | { readonly kind: "asked" | "discarded" }
    | { readonly kind: "new" | "weighed"; readonly decision: Checked<DecisionPayload> };
}

/** The fields by which the log names an approval. Its devices know it only as `approval`. */
export const idsOf = ({ request }: Asked) => ({ key: request.statement.payload.key, approval: request.hash });

export const newAsked = (given: Pick<Asked, "request" | "files" | "owner" | "causedBy">): Asked => ({
  ...given,
  pass: { at: 0, attempts: 0 },
});

/** The *causer*: whose limits a request counts against. A team's request without `causedBy` has none, and the asker pays. */
export const causerOf = (to: readonly Party[], causedBy: Party | undefined): Party | undefined =>
  causedBy ?? (to.length === 1 ? to[0] : undefined);

/** The key for `sendOnce` of an approval's post, in each of its conversations. */
export const postKey = (kind: "request" | "outcome" | "reply", { request }: Asked): string => `${kind}-${request.hash}`;

/** Whether `owner` may repeat, read and withdraw a request, and gets its result. Either side may be waiting for one without an owner. */
export const belongsTo = (asked: Pick<Asked, "owner">, owner: Owner): boolean =>
  asked.owner === undefined || asked.owner === owner;

/** The first ending stays for ever. */
export function withEnding(asked: Asked, ending: Ending): Asked {
  const now = { at: 0, attempts: 0 };
  return asked.ending === undefined ? { ...asked, ending, pass: now, handOver: now } : asked;
}

/** Sets the next pass. If another process has changed the approval since `seen` was read, its earlier time stands. */
export function withPass(asked: Asked, seen: Asked, pass: Due | undefined): Asked {
  const isAsSeen = asked.pass?.at === seen.pass?.at && (asked.ending === undefined) === (seen.ending === undefined);
  return isAsSeen || (pass?.at ?? Infinity) < (asked.pass?.at ?? Infinity) ? { ...asked, pass } : asked;
}

/** Counts an attempt before it begins, and sets the next. So a handler that crashes its object backs off too. */
export function handingOver(asked: Asked, now: number): Asked {
  const attempts = (asked.handOver?.attempts ?? 0) + 1;
  return { ...asked, handOver: { at: now + backoffMs(HAND_OVER_RETRY_MS, attempts), attempts } };
}

export const decisionIn = ({ state }: Recipient): Checked<DecisionPayload> | undefined =>
  "decision" in state ? state.decision : undefined;

const isRejection = (decision: Checked<DecisionPayload> | undefined): boolean =>
  decision?.statement.payload.verdict === "reject";

/** A device's first decision stays. Only a modified device signs a second, and then a rejection comes before its approval. */
export function withDecision(recipient: Recipient, decision: Checked<DecisionPayload>, heard: string): Recipient {
  const counts = recipient.state.kind === "asked" || (isRejection(decision) && !isRejection(decisionIn(recipient)));
  return counts ? { ...recipient, heard, state: { kind: "new", decision } } : recipient;
}

/** `seen` is the recipient as the pass has read it. */
export function markProcessed(recipient: Recipient, seen: Recipient): Recipient {
  const decision = decisionIn(recipient);
  return decision && decision.hash === decisionIn(seen)?.hash
    ? { ...recipient, state: { kind: "weighed", decision } }
    : recipient;
}

/** Discards a device's approval for good. A rejection that has replaced it meanwhile stays. */
export const withoutApproval = (recipient: Recipient): Recipient =>
  isRejection(decisionIn(recipient)) ? recipient : { ...recipient, state: { kind: "discarded" } };

const SORTED = "approvals/sorted/";

/** The key prefixes of the indexes. A {@link sortable} time follows each. */
export const INDEX = {
  /** By the time of the request. */
  all: `${SORTED}all/`,
  open: `${SORTED}open/`,
  to: (addressee: Party) => `${SORTED}addressee/${encodeURIComponent(addressee)}/`,
  /** The open ones, by their deadline. */
  openFor: (addressee: Party) => `${SORTED}open-for/${encodeURIComponent(addressee)}/`,
  causedBy: (causer: Party) => `${SORTED}caused-by/${encodeURIComponent(causer)}/`,
  /** By the time of the next pass. */
  due: `${SORTED}due/`,
  /** The results that wait for `onApproval` or the HTTP API, by the time of the next attempt. */
  handOver: `${SORTED}hand-over/`,
} as const;

/** The party of a sort key in `INDEX.handOver`. Without a causer, a team's first addressee stands for the team. */
export const partyAt = (sortKey: string): string => decodeURIComponent(sortKey.slice(sortKey.lastIndexOf("/") + 1));

const entriesOf = ({ request }: Asked, index: string, time: number | undefined, mark = ""): string[] =>
  time === undefined ? [] : [`${index}${sortable(time)}/${request.hash}${mark}`];

/** The entries by which `listApprovals` finds an ended approval. An `ApprovalAgent` has its receipt store for that. */
export const listIndexesOf = (asked: Asked): string[] =>
  [INDEX.all, ...asked.request.statement.payload.to.map(INDEX.to)].flatMap((index) =>
    entriesOf(asked, index, timeOf(asked.request)),
  );

/** The entries that limit and schedule the work on an approval. */
export function workIndexesOf(asked: Asked): string[] {
  const { request, causedBy, ending, pass, handOver } = asked;
  const entry = (index: string, time: number | undefined, mark = "") => entriesOf(asked, index, time, mark);
  const { to } = request.statement.payload;
  const causer = causerOf(to, causedBy);
  const openUntil = ending ? undefined : deadlineOf(request);
  return [
    ...entry(INDEX.open, ending ? undefined : timeOf(request)),
    ...to.flatMap((addressee) => entry(INDEX.openFor(addressee), openUntil)),
    ...(causer === undefined ? [] : entry(INDEX.causedBy(causer), openUntil)),
    ...entry(INDEX.due, pass?.at),
    ...entry(INDEX.handOver, handOver?.at, `/${encodeURIComponent(causer ?? to[0] ?? "")}`),
  ];
}

export const indexesOfAsked = (asked: Asked): string[] => [...listIndexesOf(asked), ...workIndexesOf(asked)];

export const indexesOfRecipient = ({ id, device, state }: Recipient): string[] =>
  state.kind === "new" ? [`${INDEX.due}${sortable(0)}/${id}/${device}`] : [];
