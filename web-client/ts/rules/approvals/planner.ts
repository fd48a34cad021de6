/**
 * Plans the reconciliation of one sent approval request: compares its stored state with the desired one, and returns the missing
 * steps (decision 0068). Does no I/O. Start at `Planner.steps`.
 *
 * The caller reads the store, executes the steps, and repeats that until none is left. That is one *pass*, and has one `Planner`.
 * Each step is idempotent, and one that others can see follows only from what is stored. So a process may crash at any point.
 */
import type { ApprovalOutcome, DecisionPayload, Party, RequestPayload } from "../content/statement.js";
import type { AgentAddress } from "../types.js";
import { backoffMs, DAY_MS, HOUR_MS } from "../util/time.js";
import { type Asked, decisionIn, type Due, GRACE_PERIOD_MS, type Recipient } from "./asked.js";
import type { Checked } from "./check.js";
import { outcomeOf } from "./outcome.js";
import { deadlineOf, timeOf } from "./times.js";

/** A request goes to at most this many devices of each addressee. Only that addressee can use them up. */
export const DEVICES_MAX = 100;

/** The exponential backoff after a failed pass. */
const RETRY_MS = { first: 2_000, longest: DAY_MS };

/** An outcome to sign. */
export interface Conclusion {
  readonly outcome: ApprovalOutcome;
  readonly decisions: readonly Checked<DecisionPayload>[];
  readonly at: number;
}

export type Step =
  /** Read the conversations of these devices to their end, and store their decisions. It fails unless all of them are read. */
  | { readonly kind: "catch-up"; readonly recipients: readonly Recipient[] }
  /** Ask the Registry now about these devices, and discard the approvals of those that may no longer decide. */
  | { readonly kind: "check"; readonly recipients: readonly Recipient[] }
  /** Sign the outcome and store it, unless one is stored. */
  | { readonly kind: "end"; readonly conclusion: Conclusion }
  /** Find the addressee's devices, and pass them to {@link Planner.found}. */
  | { readonly kind: "find-devices"; readonly addressee: Party }
  /** Store a newly found device, before anything is posted to it. It fails if the asker could not read the answer. */
  | { readonly kind: "add-recipient"; readonly recipient: Recipient }
  /** Post what the device lacks. The outcome goes first, so that a new device never shows a button that does nothing. */
  | { readonly kind: "post"; readonly device: AgentAddress; readonly posts: readonly ("outcome" | "request")[] };

/** What the store has now. Read `recipients` after `asked`. */
export interface Stored {
  readonly asked: Asked;
  readonly recipients: readonly Recipient[];
}

/** The end of a request that no decision has ended. */
export const withdrawal = (request: Checked<RequestPayload>, at: number): Conclusion => ({
  outcome: at > deadlineOf(request) ? "expired" : "withdrawn",
  decisions: [],
  at,
});

const decisionsIn = (recipients: readonly Recipient[]): Checked<DecisionPayload>[] =>
  recipients.flatMap((recipient) => decisionIn(recipient) ?? []).sort((one, other) => timeOf(one) - timeOf(other));

function nameOf(step: Step): string {
  // After a further decision or device, these are new steps.
  if (step.kind === "catch-up" || step.kind === "check")
    return `${step.kind} ${step.recipients.map((recipient) => decisionIn(recipient)?.hash).join()}`;
  if (step.kind === "find-devices") return `find-devices ${step.addressee}`;
  if (step.kind === "add-recipient") return `add-recipient ${step.recipient.device}`;
  return step.kind === "post" ? `post ${step.device} ${step.posts.join()}` : step.kind;
}

export class Planner {
  /** The addressee whose device has said hello, if that is the cause of this pass. */
  readonly #helloFrom: Party | undefined;
  /** A pass tries each step once. */
  readonly #tried = new Map<string, "done" | "failed">();
  readonly #found = new Map<Party, readonly AgentAddress[]>();
  /** The last step that was done, if it was a check. */
  #justChecked: string | undefined;

  /** A pass for a hello serves only that addressee, unless the request has ended. Any other pass serves all. */
  constructor(helloFrom?: Party) {
    this.#helloFrom = helloFrom;
  }

  /** The step `find-devices` has its answer. */
  found(addressee: Party, devices: readonly AgentAddress[]): void {
    this.#found.set(addressee, devices);
  }

  record(step: Step, result: "done" | "failed"): void {
    this.#tried.set(nameOf(step), result);
    this.#justChecked = step.kind === "check" && result === "done" ? nameOf(step) : undefined;
  }

  /** Returns the next steps, which can run side by side. An end comes before everything else, so that a click waits for nothing. */
  steps(stored: Stored, now: number): Step[] {
    const ending = stored.asked.ending ? undefined : this.#nextEndingStep(stored, now);
    if (ending !== undefined) return [ending];
    return this.#deliverySteps(stored, now).filter((step) => !this.#tried.has(nameOf(step)));
  }

  /** After the last step: when the next pass is due, if no post arrives. */
  nextPass({ asked: { request, ending, pass }, recipients }: Stored, now: number): Due | undefined {
    // All approvals look for new devices at the same time, so that a sleeping asker wakes once.
    const dailyLookup = (Math.floor(now / DAY_MS) + 1) * DAY_MS;
    const expiry = deadlineOf(request) + 1;
    const latest = ending === undefined && now < expiry ? Math.min(dailyLookup, expiry) : dailyLookup;
    // A device that takes no posts fails every pass. The long wait that it has caused must not hold for another's decision.
    const attempts = recipients.some(({ state }) => state.kind === "new") ? 0 : (pass?.attempts ?? 0);
    // Approvals that were given in time must not expire during a long wait.
    const isDecided = ending === undefined && now < expiry && outcomeOf(request, decisionsIn(recipients)) !== undefined;
    const halfOfRest = Math.max(Math.floor((expiry - now) / 2), RETRY_MS.first);
    const backoff = isDecided ? { ...RETRY_MS, longest: Math.min(HOUR_MS, halfOfRest) } : RETRY_MS;
    const retry = { at: Math.min(now + backoffMs(backoff, attempts + 1), latest), attempts: attempts + 1 };
    // A device that never gets the outcome shows the request as expired by itself.
    const isGivenUp = ending !== undefined && now > Math.max(expiry, timeOf(ending.outcome) + GRACE_PERIOD_MS);
    if ([...this.#tried.values()].includes("failed")) return isGivenUp ? undefined : retry;
    if (ending !== undefined) return undefined;
    return this.#helloFrom === undefined ? { at: latest, attempts: 0 } : pass;
  }

  #nextEndingStep({ asked: { request }, recipients }: Stored, now: number): Step | undefined {
    const unlessFailed = (step: Step) => (this.#tried.get(nameOf(step)) === "failed" ? undefined : step);
    if (now > deadlineOf(request)) return unlessFailed({ kind: "end", conclusion: withdrawal(request, now) });
    const due = outcomeOf(request, decisionsIn(recipients));
    if (due === undefined || this.#tried.get("end") === "failed") return undefined;
    const end = { kind: "end", conclusion: { ...due, at: now } } as const;
    // Doubt about a no never becomes a yes. So any device that was asked can reject, whatever has become of it since.
    if (due.outcome === "rejected") return end;
    const catchUp = { kind: "catch-up", recipients } as const;
    if (this.#tried.get(nameOf(catchUp)) !== "done") return unlessFailed(catchUp);
    const named = recipients.filter((recipient) =>
      due.decisions.some((decision) => decision === decisionIn(recipient)),
    );
    const check = { kind: "check", recipients: named } as const;
    return this.#justChecked === nameOf(check) ? end : unlessFailed(check);
  }

  #deliverySteps({ asked: { request, ending, pass }, recipients }: Stored, now: number): Step[] {
    if (ending === undefined ? now > deadlineOf(request) : (pass ?? this.#helloFrom) === undefined) return [];
    const { key, to } = request.statement.payload;
    const posts = ending ? (["outcome", "request"] as const) : (["request"] as const);
    return to.flatMap((addressee): Step[] => {
      const hasSaidHello = addressee === this.#helloFrom;
      if (ending === undefined && this.#helloFrom !== undefined && !hasSaidHello) return [];
      // After the end, only a hello causes a lookup. The result must not wait for one.
      const needsLookup = ending === undefined || (hasSaidHello && now <= timeOf(ending.outcome) + GRACE_PERIOD_MS);
      const own = recipients.filter((recipient) => recipient.addressee === addressee);
      const newRecipients = (this.#found.get(addressee) ?? [])
        .filter((agent) => !own.some(({ device }) => device === agent))
        .slice(0, Math.max(DEVICES_MAX - own.length, 0))
        .map((device): Recipient => ({ key, id: request.hash, addressee, device, state: { kind: "asked" } }));
      return [
        ...(needsLookup ? [{ kind: "find-devices", addressee } as const] : []),
        ...newRecipients.map((recipient) => ({ kind: "add-recipient", recipient }) as const),
        ...own.map(({ device }) => ({ kind: "post", device, posts }) as const),
      ];
    });
  }
}
