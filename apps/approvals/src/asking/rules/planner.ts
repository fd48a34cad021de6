/**
 * The order of an approval's steps must hold after any crash, and be testable without a store. This file plans the reconciliation of one
 * sent approval request: compares its stored state with the desired one, and returns the next missing step. Does no I/O. Start at
 * `Planner.nextStep`.
 *
 * The caller reads the store, executes the step, and repeats that until none is left. That is one *pass*, and has one `Planner`.
 * Each step is idempotent, and one that others can see follows only from what is stored. So a process may crash at any point.
 */
import type { ApprovalOutcome } from "@conclave/client/app";
import { backoffMs, DAY_MS, type DecisionPayload, HOUR_MS, type RequestPayload } from "@conclave/client/extension";
import type { Checked } from "../../statements/rules/check.js";
import { outcomeOf } from "../../statements/rules/outcome.js";
import { deadlineOf, timeOf } from "../../statements/rules/times.js";
import type { Due } from "../../tables/rules/due.js";
import { type Asked, decisionIn, type Recipient } from "./asked.js";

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
  /** Read these conversations for a limited time, so that an older copy of the store finds its own later posts, and stops. */
  | { readonly kind: "try-to-read"; readonly recipients: readonly Recipient[] }
  /** Ask the Registry now about these devices, and discard the approvals of those that may no longer decide. */
  | { readonly kind: "check"; readonly recipients: readonly Recipient[] }
  /** Sign the outcome and store it, unless one is stored. */
  | { readonly kind: "end"; readonly conclusion: Conclusion }
  /** Give the outbox the open request, or else replace it by its outcome. */
  | { readonly kind: "send-request" | "send-outcome" };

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
  return step.kind;
}

export class Planner {
  /** A pass tries each step once. */
  readonly #tried = new Map<string, "done" | "failed">();
  /** The last step that was done, if it was a check. */
  #justChecked: string | undefined;

  record(step: Step, result: "done" | "failed"): void {
    this.#tried.set(nameOf(step), result);
    this.#justChecked = step.kind === "check" && result === "done" ? nameOf(step) : undefined;
  }

  /** Returns the next step, if one is left. An end comes before everything else, so that a click waits for nothing. */
  nextStep(stored: Stored, now: number): Step | undefined {
    const { request, ending, pass } = stored.asked;
    const untried = (step: Step) => (this.#tried.has(nameOf(step)) ? undefined : step);
    if (ending !== undefined) return pass && untried({ kind: "send-outcome" });
    const step = this.#nextEndingStep(stored, now);
    return step ?? (now > deadlineOf(request) ? undefined : untried({ kind: "send-request" }));
  }

  /** After the last step: when the next pass is due, if no post arrives. */
  nextPass({ asked: { request, ending, pass }, recipients }: Stored, now: number): Due | undefined {
    const expiry = deadlineOf(request) + 1;
    if (![...this.#tried.values()].includes("failed")) return ending ? undefined : { at: expiry, attempts: 0 };
    // A device that cannot be read fails every pass. The long wait that it has caused must not hold for another's decision.
    const attempts = 1 + (recipients.some(({ state }) => state.kind === "new") ? 0 : (pass?.attempts ?? 0));
    // Approvals that were given in time must not expire during a long wait.
    const isDecided = ending === undefined && now < expiry && outcomeOf(request, decisionsIn(recipients)) !== undefined;
    const halfOfRest = Math.max(Math.floor((expiry - now) / 2), RETRY_MS.first);
    const backoff = isDecided ? { ...RETRY_MS, longest: Math.min(HOUR_MS, halfOfRest) } : RETRY_MS;
    const latest = ending === undefined && now < expiry ? expiry : Infinity;
    return { at: Math.min(now + backoffMs(backoff, attempts), latest), attempts };
  }

  #nextEndingStep({ asked: { request }, recipients }: Stored, now: number): Step | undefined {
    const unlessFailed = (step: Step) => (this.#tried.get(nameOf(step)) === "failed" ? undefined : step);
    // Only an approval needs a complete reading. A conversation that cannot be read must not keep a request open for ever.
    const afterReading = (end: Step) =>
      this.#tried.has("try-to-read") ? end : ({ kind: "try-to-read", recipients } as const);
    if (this.#tried.get("end") === "failed") return undefined;
    if (now > deadlineOf(request)) return afterReading({ kind: "end", conclusion: withdrawal(request, now) });
    const due = outcomeOf(request, decisionsIn(recipients));
    if (due === undefined) return undefined;
    const end = { kind: "end", conclusion: { ...due, at: now } } as const;
    // Doubt about a no never becomes a yes. So any device that was asked can reject, whatever has become of it since.
    if (due.outcome === "rejected") return afterReading(end);
    const catchUp = { kind: "catch-up", recipients } as const;
    if (this.#tried.get(nameOf(catchUp)) !== "done") return unlessFailed(catchUp);
    const named = recipients.filter((recipient) =>
      due.decisions.some((decision) => decision === decisionIn(recipient)),
    );
    const check = { kind: "check", recipients: named } as const;
    return this.#justChecked === nameOf(check) ? end : unlessFailed(check);
  }
}
